package camerafit

import (
	"cmp"
	"context"
	"errors"
	"image"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"

	"gonum.org/v1/gonum/stat"

	"hone/dataset/media/camera"
	"hone/dataset/media/description"
	"hone/dataset/media/quality/neighbours"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/space"
)

// MaxPhotographs is the number of photographs, or of tiles of them, that suffices for a fit.
const MaxPhotographs = 400

const (
	// Each of the steps simulates stepImages images.
	steps      = 8
	stepImages = 450
	// rate is the part of the estimated error that one step corrects.
	rate = 0.7
	// damping shortens the steps of a parameter whose estimate explains less than about this share of its variance.
	damping = 0.3
	// minShare keeps both levels of a switch in use.
	minShare = 0.1
)

// Result is a fitted camera.
type Result struct {
	// Factors is empty if the renders already resemble the photographs.
	Factors []Factor
	// Notes are sentences for the user.
	Notes []string
}

// fitter holds the state of one call of Fit.
type fitter struct {
	effort effort
	stages []*stage
	// sensor is set if the images are large. The stages then fit only their framing.
	sensor *sensor
	labels *camera.Labels
	// grey is set if all renders are. generatorSuffices says that the generator can match the photographs without a
	// camera, and generatorFrames that it can match their framing.
	grey, generatorSuffices, generatorFrames bool

	parameters []*parameter
	random     *rand.Rand
}

// Fit returns the camera's factors for some renders, and count photographs. It adds the renders to labels.
func Fit(
	ctx context.Context, renders, photographs description.Set, count int,
	labels *camera.Labels, options map[string]Option,
) (*Result, error) {
	f, err := newFitter(ctx, renders, photographs, count, labels, fullEffort)
	if err != nil {
		return nil, err
	}

	result := &Result{Notes: f.chooseParameters(options)}
	needsSteps := func(p *parameter) bool { return f.sensor == nil || p.Framing || p.Switch }
	if slices.ContainsFunc(f.parameters, needsSteps) {
		result.Notes = append(result.Notes, f.takeSteps(ctx)...)
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}

	if f.sensor != nil && len(f.parameters) > 0 {
		f.keepEvident(options)
		if len(f.parameters) == 0 {
			result.Notes = append(result.Notes, "The real images show no noise, blur, exposure or colour cast that the "+
				"renders lack, so the camera adds nothing. Any other difference may be one of content.")
		}
	}

	for _, p := range f.parameters {
		p.widen()
		result.Factors = append(result.Factors, p.factor())
	}
	return result, nil
}

func newFitter(
	ctx context.Context, renders, photographs description.Set, count int, labels *camera.Labels, e effort,
) (*fitter, error) {
	f := &fitter{effort: e, labels: labels, grey: true, random: rand.New(rand.NewPCG(1, 1))}
	if err := f.read(ctx, renders, photographs, count); err != nil {
		return nil, err
	}
	if !f.hasScenes() {
		f.assessGenerator()
	}
	return f, nil
}

// hasScenes reports whether the images are large, and their objects may lie anywhere. Whole images then say nothing
// about the framing.
func (f *fitter) hasScenes() bool { return f.sensor != nil && f.labels.Positions }

// takeSteps fits the parameters by simulation, until ctx ends.
func (f *fitter) takeSteps(ctx context.Context) (notes []string) {
	isZoomBounded := slices.ContainsFunc(f.parameters, func(p *parameter) bool { return p.Name == "zoom" && p.limits != nil })
	for i, s := range f.stages {
		for step := 0; step < steps && ctx.Err() == nil; step++ {
			if i == 0 && step == framingCheckStep && f.dropUnsupportedFraming() && !isZoomBounded {
				notes = append(notes, "The real images do not show how the renders should be framed, "+
					"so the camera varies the framing only mildly. To change it, pass --camera-set zoom=LOW..HIGH.")
			}
			f.step(s)
		}
		if f.sensor != nil { // it takes the place of the crops
			break
		}
	}
	return notes
}

// read fills the stages, and inspects the renders' labels.
func (f *fitter) read(ctx context.Context, renders, photographs description.Set, count int) error {
	var sizes []image.Point
	for sample, err := range renders {
		if err != nil {
			return err
		}
		members, err := sample.Read()
		if err != nil {
			return err
		}
		img, err := f.labels.Inspect(members)
		if err != nil {
			return err
		}

		_, isGrey := img.(*image.Gray)
		f.grey = f.grey && isGrey
		sizes = append(sizes, img.Bounds().Size())
		if len(sizes) == f.effort.inspected {
			break
		}
	}
	if len(sizes) == 0 {
		return errors.New("the generator made no image to fit the camera on")
	}

	framing, err := new(description.Describer).Framing(ctx, renders, photographs)
	if err != nil {
		return err
	}
	renderSize := neighbours.MedianSize(sizes)
	f.stages = newStages(renderSize, f.effort.subsamples)
	if min(renderSize.X, renderSize.Y) >= minLargeSide {
		f.sensor = &sensor{}
	}

	var renderErr, photographErr error
	for img := range renders.Images(&renderErr) {
		for _, s := range f.stages {
			s.addRender(img)
		}
		if f.sensor != nil && len(f.sensor.renders) < f.effort.measured {
			f.sensor.renders = append(f.sensor.renders, measureTraces(img, renderSize, f.effort.subsamples))
		}
	}

	// A few large photographs give several tiles each.
	number := 0
	for img := range photographs.Images(&photographErr) {
		for tile := range min(framing.Parts(img), max(1, MaxPhotographs/count)) {
			part := framing.Part(img, len(f.stages[0].photographs))
			for _, s := range f.stages {
				s.addPhotograph(part, renderSize)
			}
			isMeasured := tile <= f.effort.measured/count && number < f.effort.measured
			if f.sensor != nil && isMeasured {
				f.sensor.photographs = append(f.sensor.photographs, measureTraces(part, renderSize, f.effort.subsamples))
			}
		}
		number++
	}
	if err := cmp.Or(renderErr, photographErr); err != nil {
		return err
	}
	if len(f.stages[0].photographs) < nearestImages {
		return invalid.Errorf("", "it needs at least %d readable real images", nearestImages)
	}
	return nil
}

// chooseParameters sets the parameters to fit, and returns notes on those that it leaves out.
func (f *fitter) chooseParameters(options map[string]Option) (notes []string) {
	if f.generatorSuffices {
		notes = append(notes, "The generator's own ranges cover the real images, so the camera adds nothing by default.")
	} else if f.generatorFrames {
		notes = append(notes, "The generator's own framing covers the real images, so the camera adds none by default.")
	}

	doubt := f.labels.Doubt()
	framing, framingChosen := options[framingOption]
	for i := range space.CameraParameters {
		p := &space.CameraParameters[i]
		option, chosen := options[p.Name]
		if !chosen {
			growsBoxes := p.Name == "rotation" && f.labels.LooseBoxes
			isRedundant := f.generatorSuffices || (p.Framing && (f.generatorFrames || f.hasScenes()))
			option.On = !p.Switch && !growsBoxes && !isRedundant && (!p.Framing || doubt == "")
			if p.Framing && framingChosen {
				option.On = framing.On && !p.Switch && !growsBoxes
			}
		}

		isBlocked := p.Framing && f.labels.Obstacle != ""
		hasNoEffect := starts[p.Name].colour && f.grey
		if option.On && !isBlocked && !hasNoEffect {
			f.parameters = append(f.parameters, newParameter(p, option.Limits))
		}
	}

	frames := slices.ContainsFunc(f.parameters, func(p *parameter) bool { return p.Framing })
	switch {
	case framingChosen && !framing.On && !frames:
	case f.labels.Obstacle != "":
		notes = append(notes, "Warning: the camera does not zoom, shift, rotate or mirror, whatever --camera-set says, "+
			"because "+f.labels.Obstacle+". "+camera.ObstacleRemedy)
	case !frames && doubt != "" && !f.generatorSuffices && !f.generatorFrames && !f.hasScenes():
		notes = append(notes, "The camera changes only the appearance, because "+doubt+
			". If zooms, shifts and rotations keep your labels true, pass --camera-set framing=on.")
	case frames && doubt == "" && f.labels.OtherFactors() != "":
		notes = append(notes, "These factors describe the image before the camera's framing: "+f.labels.OtherFactors()+
			". If your model predicts one of them, pass --camera-set framing=off.")
	}
	return notes
}

// fits reports whether a stage shows the effect of a parameter. The only stage of small images shows all.
func (f *fitter) fits(s *stage, p *parameter) bool { return len(f.stages) == 1 || s.cropped == p.fine }

// step simulates images with the current ranges, and corrects those that a stage fits.
func (f *fitter) step(s *stage) {
	positions, simulated := f.simulate(s, stepImages, f.random)
	predictors := newPredictors(simulated, s.photographs, len(s.renders))
	for j, p := range f.parameters {
		if f.fits(s, p) && !p.fixed {
			p.correct(positions[j], predictors)
		}
	}
}

// simulate applies settings from the current ranges to a stage's renders, and describes the results. positions holds
// the drawn values on each parameter's scale, by parameter and image.
func (f *fitter) simulate(s *stage, count int, random *rand.Rand) (positions [][]float64, simulated []*neighbours.Views) {
	positions = lists.Map(f.parameters, func(p *parameter) []float64 {
		return lists.Tabulate(count, func(int) float64 { return p.draw(random) })
	})
	seed := random.Uint64()

	simulated = make([]*neighbours.Views, count)
	lists.ParallelFor(runtime.GOMAXPROCS(0))(count, func(i int) {
		settings := camera.Settings{}
		for j, p := range f.parameters {
			// A crop shows the fitted zoom and tone too, but no effect that is relative to the whole image.
			inCrop := s.cropped && !slices.Contains([]string{"shift_x", "shift_y", "shading"}, p.Name)
			if f.fits(s, p) || inCrop {
				settings[p.Name] = p.value(positions[j][i])
			}
		}
		render := s.renders[i%len(s.renders)]
		simulated[i] = s.describe(camera.Transform(render, settings, f.labels.Positions, seed+uint64(i)))
	})
	return positions, simulated
}

// correct moves and scales a parameter's range towards the photographs. positions has its values in the simulated
// images.
func (p *parameter) correct(positions []float64, predictors *predictors) {
	mean, deviation := stat.MeanStdDev(positions, nil)
	values := lists.Map(positions, func(v float64) float64 { return (v - mean) / deviation })
	simulated, photographs := predictors.estimate(values)

	// An estimate follows its parameter with this slope. So a change of the parameter's mean changes the estimates'
	// mean by the slope times as much, and likewise their variance with the square of the slope. The damped inverses
	// below stay small where the slope is.
	slope := stat.Covariance(simulated, values, nil)
	realMean, realVariance := stat.MeanVariance(photographs, nil)
	shift := realMean * dampedInverse(slope)
	growth := (realVariance - stat.Variance(simulated, nil)) * dampedInverse(slope*slope)

	// Far outside the range, all estimates are alike, which says nothing about the photographs' variety.
	const maxShift = 1.5 // standard deviations
	if math.Abs(shift) > maxShift {
		growth = max(growth, 0)
	}
	shift = rate * deviation * min(max(shift, -maxShift), maxShift)
	growth = rate * min(max(growth, -0.5), 1)

	if p.Switch {
		p.share = min(max(p.share+shift, minShare), 1-minShare)
		return
	}
	p.place(p.current.centre()+shift, p.current.width()*math.Sqrt(1+growth))
}

func dampedInverse(x float64) float64 { return x / (x*x + damping*damping) }
