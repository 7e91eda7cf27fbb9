package annotation

import (
	"regexp"
	"strings"
)

// side matches left and right in a name, including a single-letter prefix or suffix. otherSide swaps the two sides.
var (
	side      = regexp.MustCompile(`(?i:left|right)|^[lrLR][_ .-]|[_ .-][lrLR]$`)
	otherSide = strings.NewReplacer(
		"left", "right", "right", "left",
		"Left", "Right", "Right", "Left",
		"LEFT", "RIGHT", "RIGHT", "LEFT",
		"l", "r", "r", "l",
		"L", "R", "R", "L")
)

// OtherSide returns the name that a keypoint has in a mirrored image, such as right_eye for left_eye.
func OtherSide(name string) string { return side.ReplaceAllStringFunc(name, otherSide.Replace) }
