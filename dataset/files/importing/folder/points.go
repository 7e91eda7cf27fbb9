package folder

import (
	"cmp"
	"slices"

	"hone/dataset/media/annotation"
	"hone/internal/lists"
)

// This file turns the single points of a labelling tool into the keypoints of objects.

// The visibility of a keypoint, as COCO writes it.
const absent, occluded, visible = 0, 1, 2

// point is a point that was drawn by itself. where describes it for the user.
type point struct {
	name, group, where string
	x, y, visibility   float64
}

func (s *shape) addKeypoint(p point) {
	s.KeypointNames = append(s.KeypointNames, p.name)
	s.Keypoints = append(s.Keypoints, p.x, p.y, p.visibility)
}

// addPoints adds a point for each pair of coordinates.
func (c *collector) addPoints(d *drawing, p point, coordinates []float64) {
	if p.name == "" || len(coordinates) == 0 || len(coordinates)%2 != 0 {
		c.add(d, shape{}, p.name, p.where)
		return
	}
	for pair := range slices.Chunk(coordinates, 2) {
		p.x = pair[0]
		p.y = pair[1]
		d.points = append(d.points, p)
	}
}

// placePoints gives each point to the object of its group. If no image has an object, each group of points is one, and
// so is each point without a group.
func (c *collector) placePoints() {
	hasObjects := slices.ContainsFunc(c.drawings, func(d *drawing) bool { return len(d.shapes) > 0 })
	for _, d := range c.drawings {
		for _, p := range d.points {
			owner := d.ownerOf(p)
			switch {
			case owner != nil && !slices.Contains(owner.KeypointNames, p.name):
				owner.addKeypoint(p)
			case owner == nil && !hasObjects:
				lone := shape{box: box{Category: p.name}, group: p.group}
				lone.addKeypoint(p)
				d.shapes = append(d.shapes, lone)
			default:
				c.found.LeftOut.Add("points that need their object's group_id, and a distinct name", p.where)
				d.hasUnusable = true
			}
		}
	}

	// The name of one of several points is not that of their object.
	hasSeveral := func(s shape) bool { return len(s.KeypointNames) > 1 }
	hasGroup := func(d *drawing) bool { return slices.ContainsFunc(d.shapes, hasSeveral) }
	if hasObjects || !slices.ContainsFunc(c.drawings, hasGroup) {
		return
	}
	for _, d := range c.drawings {
		for i := range d.shapes {
			if d.shapes[i].group != "" {
				d.shapes[i].Category = annotation.UnnamedClass
			}
		}
	}
}

// ownerOf returns the only object of a point's group or, if the drawing allows that, the only one around it, or nil.
func (d *drawing) ownerOf(p point) *shape {
	all := lists.Tabulate(len(d.shapes), func(i int) *shape { return &d.shapes[i] })
	ofGroup := lists.Filter(all, func(s *shape) bool { return p.group != "" && s.group == p.group })
	if len(ofGroup) == 1 {
		return ofGroup[0]
	}
	if !d.placesLoosePoints {
		return nil
	}

	around := lists.Filter(all, func(s *shape) bool {
		isOfOtherGroup := cmp.Or(p.group, s.group) != cmp.Or(s.group, p.group)
		distance := max(s.Box[0]-p.x, s.Box[1]-p.y, p.x-s.Box[0]-s.Box[2], p.y-s.Box[1]-s.Box[3])
		return s.hasArea() && !isOfOtherGroup && distance <= annotation.MinTolerance
	})
	if len(around) != 1 {
		return nil
	}
	return around[0]
}
