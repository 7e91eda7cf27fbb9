package display

import (
	"fmt"
	"strings"

	"hone/internal/lists"
)

// Percent formats a fraction as a percentage, in whole numbers from 10% up. Rounds store sentences that contain the
// result, so its rounding cannot change (I4), although it differs from that of humanize.Percent.
func Percent(x float64) string {
	switch p := 100 * x; {
	case p == 0 || p >= 9.95:
		return fmt.Sprintf("%.0f%%", p)
	case p >= .1:
		return fmt.Sprintf("%.1f%%", p)
	default:
		return fmt.Sprintf("%.2g%%", p)
	}
}

// Number formats a number with three significant digits.
func Number(x float64) string { return fmt.Sprintf("%.3g", x) }

// Join formats a list as "a, b and c".
func Join(parts []string) string {
	if len(parts) < 2 {
		return strings.Join(parts, "")
	}
	return strings.Join(parts[:len(parts)-1], ", ") + " and " + parts[len(parts)-1]
}

// List joins the names of the first few of n items and counts the rest.
func List(n int, name func(int) string) string {
	const maxNames = 12
	names := lists.Tabulate(min(n, maxNames), name)
	if n > maxNames {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), n-maxNames)
	}
	return strings.Join(names, ", ")
}

// Quote puts a name in double quotes, without escaping.
func Quote(name string) string { return `"` + name + `"` }
