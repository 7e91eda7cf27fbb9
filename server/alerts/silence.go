package alerts

import "time"

// MaxSilence is how long after the last observations or photographs have arrived their alerts end. It allows for data
// that arrive once a month.
const MaxSilence = 35 * 24 * time.Hour
