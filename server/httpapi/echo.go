package httpapi

import "hone/internal/humanize"

// Limits on the size of an error response. Huma reports every invalid value in a body, and echoes the whole
// enclosing object each time.
const (
	maxFieldErrors = 20
	maxEchoed      = 1 << 10
)

func clipped(text string) string { return humanize.Truncate(text, maxEchoed, "...") }

// echoed returns a request value in the form that an error echoes: clipped if it is a long string, and nil if it is
// a large list or object.
func echoed(value any) any {
	if text, ok := value.(string); ok {
		return clipped(text)
	}
	if remaining := maxEchoed; !fits(value, &remaining) {
		return nil
	}
	return value
}

// fits subtracts the approximate length of a JSON value from remaining, and returns false once that is negative.
func fits(value any, remaining *int) bool {
	*remaining -= 4
	switch value := value.(type) {
	case string:
		*remaining -= len(value)
	case []any:
		for _, item := range value {
			if !fits(item, remaining) {
				return false
			}
		}
	case map[string]any:
		for key, item := range value {
			*remaining -= len(key)
			if !fits(item, remaining) {
				return false
			}
		}
	}

	return *remaining >= 0
}
