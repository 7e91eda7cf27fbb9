package export

import (
	"slices"
	"strings"

	"hone/dataset/media/annotation"
	"hone/internal/lists"
	"hone/loop"
)

// cocoBody lists the keypoints of COCO's person class; cocoSkeleton connects them by 1-based index.
var (
	cocoBody = strings.Fields(
		"nose left_eye right_eye left_ear right_ear left_shoulder right_shoulder left_elbow right_elbow " +
			"left_wrist right_wrist left_hip right_hip left_knee right_knee left_ankle right_ankle")
	cocoSkeleton = [][2]int{{16, 14}, {14, 12}, {17, 15}, {15, 13},
		{12, 13}, {6, 12}, {7, 13}, {6, 7}, {6, 8}, {7, 9}, {8, 10}, {9, 11},
		{2, 3}, {1, 2}, {1, 3}, {2, 4}, {3, 5}, {4, 6}, {5, 7}}
)

// skeleton returns a class's skeleton in COCO's form, as pairs of 1-based indices. A class that has COCO's person
// keypoints and declares no skeleton gets cocoSkeleton.
func skeleton(c *loop.ObjectClass) [][2]int {
	if len(c.Skeleton) == 0 && slices.Equal(c.Keypoints, cocoBody) {
		return cocoSkeleton
	}
	return lists.Map(c.Skeleton, func(pair [2]string) [2]int {
		return [2]int{slices.Index(c.Keypoints, pair[0]) + 1, slices.Index(c.Keypoints, pair[1]) + 1}
	})
}

// flipIndex maps each keypoint to its counterpart in a horizontally flipped image. It uses the mirror pairs that the
// classes declare, or else left and right in the names. It returns nil if no keypoints swap, since their symmetry is
// then unknown.
func flipIndex(points []string, classes []loop.ObjectClass) []int {
	partner := make(map[string]string)
	for _, c := range classes {
		for _, pair := range c.Mirror {
			partner[pair[0]] = pair[1]
			partner[pair[1]] = pair[0]
		}
	}

	flip := make([]int, len(points))
	swaps := false
	for i, name := range points {
		other, ok := partner[name]
		if !ok {
			other = annotation.OtherSide(name, points)
		}
		flip[i] = slices.Index(points, other)
		if flip[i] < 0 {
			flip[i] = i
		}
		swaps = swaps || flip[i] != i
	}

	if !swaps {
		return nil
	}
	return flip
}
