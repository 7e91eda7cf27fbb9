// Package period parses how long something is kept, such as a dataset version or a label request.
package period

import (
	"time"

	"hone/internal/invalid"
	"hone/loop"
)

// Parse reads a duration such as 30d or 12h, from a second to ten years. An empty text gives 0. field names the value
// in an error.
func Parse(field, text string) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}

	span, err := loop.ParseSpan(text)
	if err != nil || span < time.Second || span > loop.MaxWithin {
		return 0, invalid.Errorf(field, "%.80q is not a period from a second to ten years", text).
			WithRemedy("write a number with its unit, such as 30d or 12h")
	}
	return span, nil
}
