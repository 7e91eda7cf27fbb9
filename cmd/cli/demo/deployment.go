package demo

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"

	"hone/api/spec"
	"hone/examples/shapes"
	"hone/internal/lists"
	"hone/loop"
)

// This file simulates the camera and the people of the nightly demo. Hone sees only their files.

// The shares of the factor light in winter. In low light, a metal background misleads a model that has seen few such images.
var winterLight = []float64{.5, .3, .2}

// backlitShare of the parts are dark on a bright ground once there is a backlight. The generator cannot render that.
const backlitShare = .4

// deploymentStream separates the deployment's random stream from other uses of the seed.
const deploymentStream = 0x6465706c6f796564 // "deployed"

// deployment draws each day's photographs.
type deployment struct {
	calendar *calendar
	space    loop.Space
	renderer *shapes.Renderer
	random   *rand.Rand
	// classes has the true class of each file that was written, by its content.
	classes map[string]string
}

func newDeployment(c *calendar, seed uint64) (*deployment, error) {
	space, err := spec.ParseSpace([]byte(nightlySpace))
	if err != nil {
		return nil, err
	}

	d := &deployment{calendar: c, space: space, classes: map[string]string{}}
	d.random = rand.New(rand.NewPCG(seed, deploymentStream))
	d.renderer, err = shapes.NewRenderer(&d.space, shapes.World{})
	return d, err
}

// draw returns photographs of the day before a night, and their classes. The night 0 is the launch.
func (d *deployment) draw(night, count int) (pictures []shapes.Picture, classes []uint8, _ error) {
	for range count {
		codes := lists.Map(d.space.Factors, func(f loop.Factor) loop.Code { return d.drawLevel(&f, night) })
		picture, class, err := d.renderer.Render(codes, d.random.Uint64())
		if err != nil {
			return nil, nil, err
		}
		if night >= d.calendar.Backlight && d.random.Float64() < backlitShare {
			for i := range picture {
				picture[i] = 255 - picture[i]
			}
		}
		pictures = append(pictures, picture)
		classes = append(classes, uint8(class))
	}
	return pictures, classes, nil
}

// drawLevel returns a random level, by the factor's shares on that night.
func (d *deployment) drawLevel(factor *loop.Factor, night int) loop.Code {
	shares := lists.Map(factor.Levels, func(l loop.Level) float64 { return l.Target })
	if factor.Name == "light" && night >= d.calendar.Winter {
		shares = winterLight
	}

	remaining := d.random.Float64()
	for level, share := range shares {
		remaining -= share
		if remaining < 0 {
			return loop.Code(level)
		}
	}
	return loop.Code(len(shares) - 1)
}

// photograph writes a day's photographs into a folder, or into a subfolder for each class.
func (d *deployment) photograph(dir string, night, count int, inClasses bool) error {
	pictures, classes, err := d.draw(night, count)
	if err != nil {
		return err
	}

	for i, picture := range pictures {
		content := picture.PNG()
		class := shapes.Classes[classes[i]]
		d.classes[string(content)] = class

		folder := dir
		if inClasses {
			folder = filepath.Join(dir, class)
		}
		file := filepath.Join(folder, fmt.Sprint(i, ".png"))
		if err := errors.Join(os.MkdirAll(folder, 0o755), os.WriteFile(file, content, 0o644)); err != nil {
			return err
		}
	}
	return nil
}

// label moves each photograph of a folder into the subfolder of its class, as a person would.
func (d *deployment) label(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, entry := range lists.Filter(entries, func(e os.DirEntry) bool { return !e.IsDir() }) {
		file := filepath.Join(dir, entry.Name())
		content, readErr := os.ReadFile(file)
		moveErr := os.Rename(file, filepath.Join(dir, d.classes[string(content)], entry.Name()))
		err = errors.Join(err, readErr, moveErr)
	}
	return err
}

// accuracies measures some models on the same photographs of a night's day, which Hone never sees.
func (d *deployment) accuracies(night int, models ...*shapes.Learner) ([]float64, error) {
	const examples = 2000

	pictures, classes, err := d.draw(night, examples)
	return lists.Map(models, func(model *shapes.Learner) float64 {
		correct := lists.Count(model.Evaluate(pictures, classes), func(j shapes.Judgement) bool { return j.Correct })
		return float64(correct) / examples
	}), err
}
