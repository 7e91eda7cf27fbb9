//go:build !linux

package isolation

import "time"

// birthTime is needed only for overlays.
func birthTime(string) time.Time { return time.Now() }
