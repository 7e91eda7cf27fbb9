package annotation

import (
	"cmp"
	"fmt"
	"image"
	"slices"
	"strconv"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file turns a mask whose objects no other file lists into objects.

// The kinds of masks.
const (
	// Instances has one value for each object, whose parts may be separate.
	Instances = "instances"
	// Classes has one value for each class. Each connected region is an object.
	Classes = "classes"
	// Binary has one class, whatever the values. Each connected region is an object.
	Binary = "binary"
)

// The names of values that are no class. Ignored pixels count for no score.
const (
	Background = "background"
	Ignored    = "ignore"
)

// minRegionPixels is the size below which a region of a mask is too small to be compared, or to raise a doubt.
const minRegionPixels = 9

// MaskMeaning says what the values of such a mask mean. The zero value says that the user has not declared it. Each
// value is then one object, as in a mask that numbers boxes.
type MaskMeaning struct {
	// Kind is Instances, Classes, Binary or "".
	Kind string
	// Names, if set, has the class of each value of the kind Classes. 0 is the background unless it is listed.
	Names map[MaskValue]string
}

// ParseMaskValue reads a number, or a colour such as #ff0000.
func ParseMaskValue(text string) (MaskValue, error) {
	if hex, isColour := strings.CutPrefix(text, "#"); isColour && len(hex) == 6 {
		if rgb, err := strconv.ParseUint(hex, 16, 32); err == nil {
			return colourValue(uint32(rgb>>16), uint32(rgb>>8&0xff), uint32(rgb&0xff)), nil
		}
	}
	number, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return 0, fmt.Errorf(`%q is neither a number up to 65535 nor a colour such as "#ff0000"`, text)
	}
	return MaskValue(number), nil
}

// ClassOf returns the class of a value, which may be [Background] or [Ignored]. It is "object" unless the kind is Classes.
func (m MaskMeaning) ClassOf(value MaskValue) (string, error) {
	name, isNamed := m.Names[value]
	switch {
	case isNamed:
		return name, nil
	case value == 0:
		return Background, nil
	case m.Names != nil:
		return "", fmt.Errorf(`it has the value %s, which "masks: values" in hone.yaml lacks: `+
			"add it there with its class, or as %s or %s", value, Background, Ignored)
	case m.Kind == Classes:
		return value.String(), nil
	}
	return UnnamedClass, nil
}

// maskObject is an object of a mask, with the value of its first pixel.
type maskObject struct {
	Object
	value MaskValue
}

func (o *maskObject) area() int { return lists.SumOf(o.Runs, func(r Run) int { return r.Length }) }

// objects returns the objects of a plane from ReadPlane, in the order of their values. They have no boxes yet.
func (m MaskMeaning) objects(p *Plane) ([]maskObject, error) {
	// Adjacent runs of one group form a region.
	classes := map[MaskValue]string{}
	groups := map[MaskValue]MaskValue{}
	firstOfClass := map[string]MaskValue{}
	runs := p.runs
	if name := m.Names[0]; name != "" && name != Background {
		runs = p.runsWithZeros()
	}
	for _, value := range append([]MaskValue{0}, p.Values()...) {
		class, err := m.ClassOf(value)
		if err != nil {
			return nil, fileError(p.name, err.Error(), "")
		}
		if _, isSeen := firstOfClass[class]; !isSeen {
			firstOfClass[class] = value
		}
		classes[value] = class
		groups[value] = firstOfClass[class]
	}

	// An object is identified by its value, or else by the first run of its region.
	keyOf := func(run int) int { return int(runs[run].value) }
	if m.Kind == Classes || m.Kind == Binary {
		keyOf = connect(runs, p.Size.Y, groups)
	}

	var objects []maskObject
	position := map[int]int{}
	for i, run := range runs {
		class := classes[run.value]
		if class == Background || class == Ignored {
			continue
		}
		key := keyOf(i)
		if _, isKnown := position[key]; !isKnown {
			position[key] = len(objects)
			objects = append(objects, maskObject{Object{Class: class}, run.value})
		}
		objects[position[key]].addRun(run.Run)
	}
	slices.SortStableFunc(objects, func(a, b maskObject) int { return cmp.Compare(a.value, b.value) })
	return objects, nil
}

// addRun adds pixels that follow all of an object's others.
func (o *Object) addRun(run Run) {
	if last := len(o.Runs) - 1; last >= 0 && o.Runs[last].From+o.Runs[last].Length == run.From {
		o.Runs[last].Length += run.Length
	} else {
		o.Runs = append(o.Runs, run)
	}
}

// runsWithZeros returns the plane's runs, and those of the pixels between them.
func (p *Plane) runsWithZeros() (runs []valueRun) {
	next := 0
	fillUpTo := func(end int) {
		for next < end {
			length := min(end-next, p.Size.Y-next%p.Size.Y)
			runs = append(runs, valueRun{Run: Run{From: next, Length: length}})
			next += length
		}
	}
	for _, run := range p.runs {
		fillUpTo(run.From)
		runs = append(runs, run)
		next += run.Length
	}
	fillUpTo(p.Size.X * p.Size.Y)
	return runs
}

// connect finds the 8-connected regions of runs whose values are in one group. It returns a function that gives the
// first run of a run's region.
func connect(runs []valueRun, height int, groups map[MaskValue]MaskValue) func(run int) int {
	parents := lists.Tabulate(len(runs), func(i int) int { return i })
	rootOf := func(i int) int {
		for parents[i] != i {
			parents[i] = parents[parents[i]]
			i = parents[i]
		}
		return i
	}
	join := func(a, b int) {
		if groups[runs[a].value] == groups[runs[b].value] {
			first, second := rootOf(a), rootOf(b)
			parents[max(first, second)] = min(first, second)
		}
	}

	left := 0 // the first run that may touch the current one from the previous column
	for i, run := range runs {
		columnStart := run.From - run.From%height
		if i > 0 && run.From > columnStart && runs[i-1].From+runs[i-1].Length == run.From {
			join(i-1, i)
		}

		// These are the pixels beside the run, and one more at each end.
		from := max(run.From-1, columnStart) - height
		to := min(run.From+run.Length+1, columnStart+height) - height
		for runs[left].From+runs[left].Length <= from {
			left++
		}
		for j := left; runs[j].From < to; j++ {
			join(j, i)
		}
	}
	return rootOf
}

// regions returns each connected region of one value, except a background that is not black. Whatever the values mean,
// these are the visible parts of objects.
func (p *Plane) regions() []maskObject {
	regions, _ := MaskMeaning{Kind: Classes}.objects(p) // only a value without a name is an error
	return slices.DeleteFunc(regions, func(o maskObject) bool { return o.surrounds(p.Size) })
}

// surrounds reports whether an object reaches all four edges of its image, and has most pixels of two of them. A thin
// structure that reaches the edges does not.
func (o *maskObject) surrounds(size image.Point) bool {
	whole := Object{Runs: o.Runs}
	whole.deriveBox(size.Y)
	if whole.Box != (Box{Width: float64(size.X), Height: float64(size.Y)}) {
		return false
	}

	lastColumn := (size.X - 1) * size.Y
	onSides := lists.SumOf(o.Runs, func(r Run) int {
		end := r.From + r.Length
		return max(0, min(end, size.Y)-r.From) + max(0, end-max(r.From, lastColumn))
	})
	return onSides > size.Y && 4*o.area() > size.X*size.Y
}

// MaskDoubt says why a mask may have other objects than one for each value.
type MaskDoubt struct {
	// Reason is "" if there is no doubt.
	Reason string
	// IsSlight is set if the mask is also a regular numbering of objects.
	IsSlight bool
}

// doubt examines a plane from ReadPlane whose meaning is not declared.
func (p *Plane) doubt() MaskDoubt {
	parts := map[MaskValue]int{}
	regions, _ := MaskMeaning{Kind: Classes}.objects(p) // only a value without a name is an error
	for _, region := range regions {
		if region.surrounds(p.Size) && region.area() < p.Size.X*p.Size.Y {
			return MaskDoubt{Reason: fmt.Sprintf(
				`the value %s surrounds the others; if it is the background, declare {0: CLASS, %[1]s: background}`, region.value)}
		}
		if region.area() >= minRegionPixels {
			parts[region.value]++
		}
	}

	values := p.Values()
	if value, isSplit := lists.First(values, func(v MaskValue) bool { return parts[v] > 1 }); isSplit {
		return MaskDoubt{Reason: fmt.Sprintf("%d separate regions have the value %s", parts[value], value)}
	}
	if len(values) < 2 {
		return MaskDoubt{}
	}
	return MaskDoubt{Reason: "the values " + ListValues(values) + " may be classes", IsSlight: isNumbering(values)}
}

// ListValues lists the first few of some values, for a message.
func ListValues(values []MaskValue) string {
	return humanize.List(humanize.Abbreviate(lists.Map(values, MaskValue.String), 6))
}

// MaskRemedy has the lines with which a project declares the meaning.
const MaskRemedy = `say in hone.yaml what the values mean: "masks: {values: binary}" if each region is an object, ` +
	`"masks: {values: {1: iris, 2: pupil}}" if they are classes, or "masks: {values: instances}" if each value is one object`
