package shapes

import (
	"cmp"
	"context"
	"math"
	"math/rand/v2"
)

// LearnerOptions configure a Learner; a zero field means its default.
type LearnerOptions struct {
	// Steps is the number of optimiser steps per call of Train. Default: 250.
	Steps int
	// Batch is the number of samples per step. Default: 256.
	Batch int
	// Rate is Adam's learning rate. Default: 0.002.
	Rate float64
	// Temper is the exponent applied to importance weights. The default, 0, ignores them, so boosts cost some mean
	// accuracy. At 1 the weights reduce a boosted slice to its prevalence in the target, so it is learned slowly.
	Temper float64
	// Average, if above 1, makes the learner predict with an exponential moving average of the network's parameters
	// over about this many steps, which reduces the noise of the last batches. Training does not use the average.
	Average int
	// Seed determines the initial weights and the training order.
	Seed uint64
}

func (o LearnerOptions) withDefaults() LearnerOptions {
	o.Steps = cmp.Or(o.Steps, 250)
	o.Batch = cmp.Or(o.Batch, 256)
	o.Rate = cmp.Or(o.Rate, .002)
	return o
}

// Importance weights are clipped to these bounds before they are tempered.
const (
	minWeight = .1
	maxWeight = 10
)

// Learner is a small neural network that classifies the shape in an image. It is warm-started: each Train continues
// from the previous weights, on all samples added so far. It is deterministic, given the same options, samples and
// calls in the same order. It computes on one goroutine and is not safe for concurrent use.
type Learner struct {
	options LearnerOptions
	random  *rand.Rand
	network *network
	// predictor is the network that Evaluate uses: the moving average, or else the trained network itself.
	predictor *network
	// pictures, classes and weights hold all samples added so far.
	pictures []Picture
	classes  []uint8
	weights  []float32 // tempered, not yet scaled to mean 1
	// order is the current epoch's permutation of the samples, and next the position in it.
	order []int32
	next  int
}

// Judgement is the learner's result on one image: whether the prediction was correct, and the cross entropy in nats.
type Judgement struct {
	Correct bool
	Loss    float64
}

// NewLearner returns an untrained learner.
func NewLearner(options LearnerOptions) *Learner {
	options = options.withDefaults()
	widths := []int{Pixels, 128, 128, len(Classes)} // of the layers: input, two hidden ones, output
	stream := func() *rand.Rand { return rand.New(rand.NewPCG(options.Seed, learnerStream)) }
	l := &Learner{options: options, random: stream()}
	l.network = newNetwork(widths, options.Batch, l.random)
	l.predictor = l.network
	if options.Average > 1 {
		l.predictor = newNetwork(widths, options.Batch, stream()) // the same initial parameters
	}
	return l
}

// learnerStream separates the learner's stream from other uses of a seed.
const learnerStream = 0x6c6561726e65722f // "learner/"

// Add adds one sample to the training data. weight is its importance weight.
func (l *Learner) Add(picture *Picture, class int, weight float64) {
	weight = math.Min(math.Max(weight, minWeight), maxWeight)
	l.pictures = append(l.pictures, *picture)
	l.classes = append(l.classes, uint8(class))
	l.weights = append(l.weights, float32(math.Pow(weight, l.options.Temper)))
}

// Len is the number of samples added so far.
func (l *Learner) Len() int { return len(l.pictures) }

// Train runs one round's optimiser steps over a new permutation of all samples so far, and reshuffles after each epoch.
// It checks ctx between steps and returns its error if it is cancelled. Without samples it does nothing.
func (l *Learner) Train(ctx context.Context) error { return l.train(ctx, l.options.Steps) }

// Sample is a training sample with its importance weight.
type Sample struct {
	Picture Picture
	Class   int
	Weight  float64
}

// Tested is the learner's result on a sample before training on it.
type Tested struct {
	// At is the sample's position in its round.
	At int
	Judgement
}

// chunks is the number of chunks into which TestThenTrain divides a round.
const chunks = 5

// Settings shared by the demo and the benchmark "unseen", which both evaluate with TestThenTrain. Temper configures the
// learner. MinimumRows and MinimumSupport configure the policy: a round yields only as many outcomes as it has training
// samples, and few of those fall in a rare slice.
const (
	Temper         = .25
	MinimumRows    = 1000
	MinimumSupport = 5
)

// TestThenTrain does prequential evaluation. It adds a round's samples in random chunks, tests each chunk, and then
// trains on all samples so far for that chunk's share of the round's steps. The results are valid held-out evaluation,
// since the learner had not seen the samples. The very first chunk is not tested, because there is no model yet.
func (l *Learner) TestThenTrain(ctx context.Context, samples []Sample) ([]Tested, error) {
	var tested []Tested
	order := l.random.Perm(len(samples))
	for k := range chunks {
		chunk := order[len(order)*k/chunks : len(order)*(k+1)/chunks]
		alreadyTrained := l.Len()
		for _, i := range chunk {
			l.Add(&samples[i].Picture, samples[i].Class, samples[i].Weight)
		}

		if alreadyTrained > 0 {
			for i, judgement := range l.Evaluate(l.pictures[alreadyTrained:], l.classes[alreadyTrained:]) {
				tested = append(tested, Tested{chunk[i], judgement})
			}
		}

		steps := l.options.Steps*(k+1)/chunks - l.options.Steps*k/chunks // these sum to Steps exactly
		if err := l.train(ctx, steps); err != nil {
			return nil, err
		}
	}

	return tested, nil
}

// train is Train for a given number of steps.
func (l *Learner) train(ctx context.Context, steps int) error {
	if l.Len() == 0 {
		return nil
	}

	// Scale the weights to a mean of 1, so that they do not change the effective learning rate.
	sum := 0.0
	for _, w := range l.weights {
		sum += float64(w)
	}
	toMean := float32(float64(l.Len()) / sum)

	// Start a new epoch that includes the samples added since the last call.
	for len(l.order) < l.Len() {
		l.order = append(l.order, int32(len(l.order)))
	}
	l.shuffle()

	weights := make([]float32, l.options.Batch)
	classes := make([]uint8, l.options.Batch)
	for range steps {
		if err := ctx.Err(); err != nil {
			return err
		}

		for row := range l.options.Batch {
			if l.next == len(l.order) {
				l.shuffle()
			}
			i := l.order[l.next]
			l.next++
			expand(l.network.input(row), &l.pictures[i])
			classes[row] = l.classes[i]
			weights[row] = l.weights[i] * toMean
		}

		l.network.forward(l.options.Batch)
		l.network.backward(classes, weights)
		l.network.adam(l.options.Rate)
		if l.predictor != l.network {
			// During the first steps this is their plain mean, so the random initial parameters do not count.
			l.predictor.moveTowards(l.network, 1/float32(min(l.network.step, l.options.Average)))
		}
	}

	return nil
}

func (l *Learner) shuffle() {
	l.next = 0
	l.random.Shuffle(len(l.order), func(i, j int) { l.order[i], l.order[j] = l.order[j], l.order[i] })
}

// Evaluate classifies the images and compares the predictions with classes, in order.
func (l *Learner) Evaluate(pictures []Picture, classes []uint8) []Judgement {
	judgements := make([]Judgement, 0, len(pictures))
	for len(pictures) > 0 {
		n := min(len(pictures), l.options.Batch)
		for row := range n {
			expand(l.predictor.input(row), &pictures[row])
		}

		l.predictor.forward(n)
		for row := range n {
			probabilities := l.predictor.output(row)
			best := 0
			for c, p := range probabilities {
				if p > probabilities[best] {
					best = c
				}
			}

			truth := classes[row]
			judgements = append(judgements, Judgement{
				Correct: best == int(truth),
				Loss:    -math.Log(math.Max(float64(probabilities[truth]), 1e-12)),
			})
		}

		pictures = pictures[n:]
		classes = classes[n:]
	}

	return judgements
}

// intensity maps a grey value to the network's input: its fraction of white, centred on .35 and in units of .25.
var intensity = func() (table [256]float32) {
	for v := range table {
		table[v] = (float32(v)/255 - .35) / .25
	}
	return table
}()

// expand writes an image into a row of the network's input.
func expand(row []float32, p *Picture) {
	for i, v := range p {
		row[i] = intensity[v]
	}
}
