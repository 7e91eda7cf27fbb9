package camera

import (
	"cmp"
	"fmt"
	"image"
	"maps"
	"slices"
	"strings"
	"unicode"

	"hone/dataset/media/annotation"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

const (
	// An image of at least this width over height, or the reverse, may be a line of text.
	minLineAspect = 2.5
	// Classes recur. Values are texts or measurements if more than this share of at least minRecurring differ.
	maxDistinctShare = 0.8
	minRecurring     = 20
	// maxListed limits the names in a message.
	maxListed = 8
)

// Labels describes how the labels of some samples restrict the camera.
type Labels struct {
	// Obstacle says why the geometry stays even if the user asks for a framing, or is empty.
	Obstacle string
	// Positions is set if some label has to follow the framing.
	Positions bool
	// LooseBoxes is set if there are boxes without a mask, which a rotation makes larger than their objects.
	LooseBoxes bool

	space   *loop.Space // without the camera
	quotaBy string
	// samples counts the inspected samples, and lines those in the shape of a line of text.
	samples, lines int
	// classes maps the classes in the samples' files to the name of such a file.
	classes map[string]string
	// These fields merge those of sampleFiles.
	doubt, otherImage string
	declaresClass     bool
	blocked           map[string]string
	// sideless has the keypoints that keep their names in a mirror, and are not known to lie on the midline.
	sideless    map[string]bool
	transparent bool
}

// NewLabels returns the labels of no samples. quotaBy is that key of their campaign.
func NewLabels(s *loop.Space, quotaBy string) *Labels {
	return &Labels{
		space:    space.WithoutCamera(s),
		quotaBy:  quotaBy,
		classes:  map[string]string{},
		blocked:  map[string]string{},
		sideless: map[string]bool{},
	}
}

// Inspect adds a sample's labels, and returns its upright image with 8 bits per value.
func (l *Labels) Inspect(members []loop.Member) (image.Image, error) {
	x, err := open(members, l.space)
	if err != nil {
		return nil, err
	}

	obstacle := x.readLabels()
	l.Obstacle = cmp.Or(l.Obstacle, obstacle)
	l.Positions = l.Positions || x.hasPositions()
	l.LooseBoxes = l.LooseBoxes || (x.index(annotation.Boxes) >= 0 && x.index(annotation.Mask) < 0)
	l.doubt = cmp.Or(l.doubt, x.doubt)
	l.otherImage = cmp.Or(l.otherImage, x.otherImage)
	l.declaresClass = l.declaresClass || x.declaresClass
	maps.Copy(l.classes, x.classes)
	maps.Copy(l.blocked, x.blockedParameters())
	for _, o := range x.objects {
		for _, name := range o.Order {
			isMidline := midlineWords.hasAllOf(name) && !strings.ContainsFunc(name, unicode.IsDigit) // mouth_48 is a corner
			if annotation.OtherSide(name, o.Order) == name && !isMidline {
				l.sideless[name] = true
			}
		}
	}

	l.samples++
	size := x.image.size
	if float64(max(size.X, size.Y)) >= minLineAspect*float64(min(size.X, size.Y)) {
		l.lines++
	}

	// Stretch the used bits of a 16-bit image to the whole range.
	p := newPicture(x.image)
	p.white = float32(x.image.maxValue())
	l.transparent = l.transparent || (x.image.hasAlpha() && slices.Contains(p.planes[len(p.planes)-1], 0))
	return p.raster().image(), nil
}

// Doubt returns why a framing may make a label false, or "" if every label is of a kind that stays true.
func (l *Labels) Doubt() string {
	if doubt := cmp.Or(l.Obstacle, l.doubt, l.factorInDoubt()); doubt != "" {
		return doubt
	}

	classes := lists.SortedKeys(l.classes)
	areUnique := l.samples >= minRecurring && float64(len(classes)) > maxDistinctShare*float64(l.samples)
	switch {
	case areUnique && len(classes) > 2*l.mostClassLevels(): // a file may have both a class's name and its number
		return l.classes[classes[0]] + " differs in most samples, and so may be a text or measurement"
	case !l.Positions && l.mayBeCounts(classes):
		return l.classes[classes[0]] + " has numbers that match no class factor, and so may be counts"
	case areSpatial(classes):
		return l.classes[classes[0]] + " seems to name a position or size"
	case !l.Positions && 2*l.lines > l.samples:
		return "the images have the shape of a line of text, which could lose characters"
	}
	return ""
}

// OtherFactors lists the factors that are not taken for labels, but that a framing might make false.
func (l *Labels) OtherFactors() string {
	names := lists.Map(l.measuredFactors(), func(f loop.Factor) string { return f.Name })
	return humanize.List(humanize.Abbreviate(names, maxListed))
}

// Warnings returns a sentence for each way in which a space's camera may have harmed the samples, or was not applied.
func (l *Labels) Warnings(s *loop.Space) (warnings []string) {
	warn := func(format string, args ...any) {
		warnings = append(warnings, humanize.Printable(fmt.Sprintf(format, args...)))
	}
	if l.otherImage != "" {
		warn("The camera does not change the appearance of %s. If that is another view of the scene, "+
			"name it view2.png or the like.", l.otherImage)
	}
	if l.transparent {
		warn("The images have transparent areas, so a loader that drops alpha sees the camera's blur as thicker " +
			"outlines. Have the generator draw a background.")
	}

	framing := lists.Filter(s.Factors, func(f loop.Factor) bool {
		return f.Camera != "" && space.FindCameraParameter(f.Camera).Framing
	})
	switch doubt := l.Doubt(); {
	case len(framing) == 0 || doubt == "":
	case l.Obstacle != "":
		warn("The camera ignores its framing factors, because %s. %s", l.Obstacle, ObstacleRemedy)
		return warnings
	default:
		warn("The camera's framing may have made labels false: %s. Check some samples, or drop the framing.", doubt)
	}

	for _, f := range framing {
		if reason := l.blocked[f.Camera]; reason != "" {
			warn("The camera ignores %s where %s.", f.Name, reason)
		}
		if f.Camera == "mirror" && len(l.sideless) > 0 {
			warn("The camera's mirror keeps these names in keypoints.json: %s. If they have a side, put left or right "+
				"into them.", humanize.List(humanize.Abbreviate(lists.SortedKeys(l.sideless), maxListed)))
		}
	}
	return warnings
}

// ObstacleRemedy follows an obstacle in a message.
const ObstacleRemedy = "It can move labels that are in boxes.json, keypoints.json or mask.png."
