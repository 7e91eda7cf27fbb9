package report

import (
	"cmp"
	"context"
	"fmt"
	"html/template"
	"image"
	"math"
	"slices"
	"strings"

	"golang.org/x/image/draw"

	"hone/api"
	"hone/dataset/media/annotation"
	"hone/dataset/media/description"
	"hone/dataset/media/imagefile"
	"hone/dataset/media/quality/objects"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
)

const (
	measuredSamples = 200 // of a round
	shownObjects    = 12  // of each set
	cropSide        = 128 // pixels
)

// Objects compares the labelled real objects that steer a campaign with those of its first and its latest round. Its
// crops are read with the viewer's permissions, and never cached, so they disappear with an erased photograph.
type Objects struct {
	Dataset string    `json:"dataset"`
	Real    ObjectSet `json:"real"`
	Before  ObjectSet `json:"before"`
	After   ObjectSet `json:"after"`
	// Unlabelled lists the classes that only the samples have, and Ungenerated those that only the photographs have.
	Unlabelled  []string `json:"unlabelled_classes,omitempty"`
	Ungenerated []string `json:"ungenerated_classes,omitempty"`
	// IgnoresClasses is set if no class has the same name on both sides.
	IgnoresClasses bool `json:"ignores_classes,omitempty"`
}

// ObjectSet describes the compared objects of some images.
type ObjectSet struct {
	Count int `json:"objects"`
	// Low, Median and High are the 10th, 50th and 90th percentiles of the size: the square root of the share of its image
	// that a box covers.
	Low    float64 `json:"size_p10"`
	Median float64 `json:"size_p50"`
	High   float64 `json:"size_p90"`

	Title string       `json:"-"`
	Crops []objectCrop `json:"-"`

	objects []locatedObject
}

type locatedObject struct {
	image loop.Digest
	class string
	box   annotation.Box
	size  float64
}

type objectCrop struct {
	Source template.URL // a data URI encoded by this package, and therefore trusted
	Class  string
	Size   float64
}

// labelledPhotographs returns the dataset whose objects steer the campaign, if there is one.
func (a *arm) labelledPhotographs() (loop.Reference, bool) {
	setup, _ := lists.First(a.GateSetups, func(s api.GateSetup) bool { return s.Gate == loop.LikenessGate })
	dataset, found := setup.References[evidence.LabelledObjects]
	return dataset, found && a.config.TiltBy == loop.LikenessGate
}

// objects returns nil unless the campaign has labelled photographs that a report may show. Without showsReal, it
// has their figures, but no crops of them.
func (q *querier) objects(ctx context.Context, showsReal bool) (*Objects, error) {
	labelled, found := q.arm.labelledPhotographs()
	if !found {
		return nil, nil //nolint:nilnil // the report has no such section
	}
	if d, err := q.client.Dataset(ctx, labelled.Dataset, labelled.Version); err != nil || d.Retired {
		return nil, ignoreRefusal(err)
	}

	o := &Objects{
		Dataset: labelled.String(),
		Real:    ObjectSet{Title: "Real"},
		Before:  ObjectSet{Title: "Generated, before steering"},
		After:   ObjectSet{Title: "Generated, latest round"},
	}
	photographs, _, err := Images(ctx, q.client, labelled, objects.MaxPhotographs, nil)
	if err == nil {
		err = o.Real.locate(photographs)
	}
	if err == nil {
		err = o.Before.locateInRound(ctx, q, 1)
	}
	if err == nil {
		err = o.After.locateInRound(ctx, q, q.arm.Round)
	}
	if err != nil {
		return nil, ignoreRefusal(err)
	}

	o.measure()
	for _, set := range o.Sets() {
		if set == &o.Real && !showsReal {
			continue
		}
		if err := set.addCrops(ctx, q.client); failsReport(err) {
			return nil, err
		}
	}
	return o, nil
}

func (s *ObjectSet) locateInRound(ctx context.Context, q *querier, round int) error {
	digests, _, err := q.chooseSamples(ctx, fmt.Sprintf("round = %d", round), measuredSamples)
	if err != nil {
		return err
	}
	return s.locate(withinBudget(q.client.Samples(ctx, digests)))
}

func (s *ObjectSet) locate(images description.Set) error {
	for sample, err := range images {
		if err != nil {
			return err
		}
		members, err := sample.Read()
		if err != nil {
			return err
		}

		located, pixels := annotation.Locate(members)
		for _, o := range located {
			size := math.Sqrt(o.Box.Width * o.Box.Height / float64(pixels.X*pixels.Y))
			s.objects = append(s.objects, locatedObject{image: sample.Digest, class: o.Class, box: o.Box, size: size})
		}
	}
	return nil
}

// measure keeps the objects of the classes that are compared, sorts them by size, and sets the figures.
func (o *Objects) measure() {
	classOf := func(o locatedObject) string { return o.class }
	generated := lists.SortedKeys(lists.Set(lists.Map(slices.Concat(o.Before.objects, o.After.objects), classOf)))
	real := lists.SortedKeys(lists.Set(lists.Map(o.Real.objects, classOf)))
	shared := objects.SharedClasses(generated, real)
	o.IgnoresClasses = shared == nil && max(len(generated), len(real)) > 1
	o.Unlabelled = slices.DeleteFunc(generated, shared.Compares)
	o.Ungenerated = slices.DeleteFunc(real, shared.Compares)

	for _, s := range o.Sets() {
		s.objects = lists.Filter(s.objects, func(o locatedObject) bool { return shared.Compares(o.class) })
		lists.SortBy(s.objects, func(o locatedObject) float64 { return o.size })
		s.Count = len(s.objects)
		if s.Count > 0 {
			s.Low = s.objects[s.Count/10].size
			s.Median = s.objects[s.Count/2].size
			s.High = s.objects[s.Count*9/10].size
		}
	}
}

// addCrops cuts out the objects at evenly spaced ranks of size.
func (s *ObjectSet) addCrops(ctx context.Context, client *api.Client) error {
	n := min(shownObjects, s.Count)
	shown := lists.Tabulate(n, func(i int) locatedObject { return s.objects[(2*i+1)*s.Count/(2*n)] })
	for sample, err := range client.Samples(ctx, lists.Map(shown, func(o locatedObject) loop.Digest { return o.image })) {
		if err != nil {
			return err
		}
		o := shown[0]
		shown = shown[1:]
		if img := description.Image(sample.Members); img != nil {
			s.Crops = append(s.Crops, objectCrop{Source: cropURI(img, o.box), Class: cmp.Or(o.class, "object"), Size: o.size})
		}
	}
	return nil
}

func cropURI(img image.Image, box annotation.Box) template.URL {
	low, high, _ := imagefile.ValueRange(img)
	imagefile.Stretch(img, low, high)

	crop := image.NewRGBA(objects.Region(img, box))
	draw.Draw(crop, crop.Rect, img, crop.Rect.Min, draw.Src)
	return compactURI(shrink(crop, cropSide))
}

// Sets returns the sets in the order of the page.
func (o *Objects) Sets() []*ObjectSet { return []*ObjectSet{&o.Before, &o.After, &o.Real} }

// Steers reports whether both sides have enough objects. o may be nil.
func (o *Objects) Steers() bool {
	return o != nil && min(o.Real.Count, max(o.Before.Count, o.After.Count)) >= objects.MinObjects
}

// Scale returns the size at the end of the page's bars.
func (o *Objects) Scale() float64 { return max(o.Real.High, o.Before.High, o.After.High) }

// Sizes describes the median and the range of the sizes.
func (s *ObjectSet) Sizes() string {
	if s.Count == 0 {
		return "unknown"
	}
	return fmt.Sprintf("%.1f %% (%.1f to %.1f)", 100*s.Median, 100*s.Low, 100*s.High)
}

// Sentences says how the sizes have changed and which objects were left out, or why none steer. o may be nil.
func (o *Objects) Sentences() (out []string) {
	const fallback = "Whole images are compared instead, if there are 20 photographs."
	switch {
	case o == nil:
		return nil
	case o.Steers():
		out = append(out, fmt.Sprintf("The samples are compared with %s, whose size is %s. "+
			"That of the generated objects went from %s in the first round to %s in the latest. "+
			"Sizes are shares of the image's side: the median, and the range of the middle 80 %%.",
			humanize.Count(o.Real.Count, "labelled real object"), o.Real.Sizes(), o.Before.Sizes(), o.After.Sizes()))
	case o.Real.Count < objects.MinObjects:
		out = append(out, fmt.Sprintf("The labelled objects do not steer: %s has %d of the samples' classes, "+
			"and %d are needed. %s", o.Dataset, o.Real.Count, objects.MinObjects, fallback))
	default:
		return []string{"The labelled objects do not steer, because the samples have too few boxes or masks: " +
			"let the generator write boxes.json or mask.png. " + fallback}
	}

	list := func(classes []string) string { return humanize.List(humanize.Abbreviate(classes, namedImages)) }
	if len(o.Unlabelled) > 0 {
		out = append(out, "These classes have no labelled object, and are not compared: "+list(o.Unlabelled)+".")
	}
	if len(o.Ungenerated) > 0 {
		out = append(out, "These labelled classes are not among the samples, and do not steer: "+list(o.Ungenerated)+".")
	}
	if o.IgnoresClasses {
		out = append(out, "The labels and the samples share no class name, so all objects are compared as one class.")
	}
	return out
}

// HTML renders the sets side by side.
func (o *Objects) HTML() (template.HTML, error) {
	var out strings.Builder
	err := experimentLayout.ExecuteTemplate(&out, "objects", o)
	return template.HTML(out.String()), err
}
