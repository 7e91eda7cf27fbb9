package folder

import (
	"fmt"
	"math"
	"regexp"
	"strings"
)

// A line of KITTI's object labels has a class and kittiNumbers numbers: truncation, occlusion, an angle, the box's left,
// top, right and bottom, and seven for three dimensions. Results add a score.
const kittiNumbers = 14

func readKITTI(s *Search) (*Annotations, error) {
	isLabel := func(head string) bool {
		_, ok := parseKITTILine(splitLines(head)[0])
		return ok
	}
	return s.readPerImage("txt", isLabel, parseKITTI)
}

func parseKITTI(text string) ([]byte, error) {
	var boxes []box
	for i, line := range splitLines(text) {
		if strings.TrimSpace(line) == "" {
			continue
		}
		object, ok := parseKITTILine(line)
		if !ok {
			return nil, fmt.Errorf("line %d is not a class and %d numbers: %.60q", i+1, kittiNumbers, line)
		}
		boxes = append(boxes, object)
	}
	return labelOf(boxes, 0, 0)
}

// parseKITTILine also accepts a class of several words. One that is a number cannot be told from a YOLO polygon.
func parseKITTILine(line string) (_ box, ok bool) {
	fields := strings.Fields(line)
	if len(fields) <= kittiNumbers {
		return box{}, false
	}
	if _, isNumber := parseNumbers(fields[:1]); isNumber {
		return box{}, false
	}

	for _, count := range []int{kittiNumbers, kittiNumbers + 1} {
		words := len(fields) - count
		n, ok := parseNumbers(fields[words:])

		if !ok || words == 0 {
			continue
		}

		// A line with a score may also be read as a class such as "gate 2" without one. The truncation would then be
		// the class's last word, and the box's left edge the angle.
		left, top, right, bottom := n[3], n[4], n[5], n[6]
		class := kittiClass(strings.Join(fields[:words], " "))
		endsWithFraction := words > 1 && strings.Contains(fields[words-1], ".")
		if !endsWithFraction && n[2] <= 2*math.Pi && left <= right && top <= bottom {
			return box{Category: class, Box: [4]float64{left, top, right - left, bottom - top}, IsCrowd: class == "DontCare"}, true
		}
	}
	return box{}, false
}

var semanticType = regexp.MustCompile(`^\{'class': '(.*)'\}$`)

// kittiClass removes what Replicator's KittiWriter may put around a class: quotes, and the text of a dictionary.
func kittiClass(text string) string {
	return semanticType.ReplaceAllString(strings.Trim(text, `"`), "$1")
}
