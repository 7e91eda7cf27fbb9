package wire

import (
	"fmt"

	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/sample"
)

// GeneratorOf converts a generator for a frame.
func GeneratorOf(g loop.Generator) Generator {
	return Generator{Name: g.Name, Version: g.Version, Deterministic: g.Deterministic}
}

// Parse validates a generator and converts it.
func (g Generator) Parse() (loop.Generator, error) {
	out := loop.Generator{Name: g.Name, Version: g.Version, Deterministic: g.Deterministic}
	if !sample.ValidName(g.Name) {
		return out, invalid.NotAName("generator.name", Clip(g.Name))
	}
	if g.Version == "" || len(g.Version) > maxVersion {
		return out, invalid.Errorf("generator.version", "a version of %d bytes", len(g.Version)).
			WithRemedy("1 to %d bytes", maxVersion)
	}
	return out, nil
}

// MaxGPUsPerSlot limits the GPUs of one process.
const MaxGPUsPerSlot = 64

// Parse validates a hello and converts it.
func (h *Hello) Parse() (loop.Worker, error) {
	w := loop.Worker{
		Name:        h.Name,
		Process:     h.Process,
		Release:     h.Release,
		Slots:       h.Slots,
		GPUsPerSlot: h.GPUsPerSlot,
		Type:        h.Type,
		Memory:      max(0, h.Memory), // a negative size counts as not given
	}

	// Errors name the fields as loop.Worker does: paces for Throughput, and holds for Announced.
	switch {
	case !sample.ValidName(h.Name):
		return w, invalid.Errorf("name", "%q is not a worker's name", Clip(h.Name)).
			WithRemedy(invalid.NameRule)
	case len(h.Instance) < 16 || len(h.Instance) > 128:
		return w, invalid.Errorf("instance", "%d bytes; 16 to 128 are allowed", len(h.Instance))
	case len(h.Process) < 1 || len(h.Process) > 64: // it names the worker's meters
		return w, invalid.Errorf("process", "%d bytes; 1 to 64 are allowed", len(h.Process))
	case h.Slots < 1 || h.Slots > MaxSlots:
		return w, invalid.Errorf("slots", "%d slots; 1 to %d are allowed", h.Slots, MaxSlots)
	case h.GPUsPerSlot < 0 || h.GPUsPerSlot > MaxGPUsPerSlot:
		return w, invalid.Errorf("gpus_per_slot", "%d GPUs; 1 to %d are allowed", h.GPUsPerSlot, MaxGPUsPerSlot)
	case len(h.Type) > 64:
		return w, invalid.Errorf("type", "%d bytes; at most 64 are allowed", len(h.Type))
	case len(h.Generators) < 1 || len(h.Generators) > maxGenerators:
		return w, invalid.Errorf("generators", "%d generators; 1 to %d are allowed", len(h.Generators), maxGenerators)
	case len(h.Throughput) > loop.MaxPaces:
		return w, invalid.TooMany("paces", len(h.Throughput), "of them", loop.MaxPaces)
	case len(h.Announced) > MaxAnnounced:
		return w, invalid.TooMany("holds", len(h.Announced), "units", MaxAnnounced)
	}

	if h.Pool != nil {
		w.Pool = loop.Pool(*h.Pool)
		if err := w.Pool.Validate(); err != nil {
			return w, err
		}
	}

	seen := make(map[string]bool)
	for _, item := range h.Generators {
		g, err := item.Parse()
		if err != nil {
			return w, err
		}
		if seen[g.Name] {
			return w, invalid.Errorf("generators", "generator %q is there twice", g.Name)
		}

		seen[g.Name] = true
		w.Generators = append(w.Generators, g)
		if err := addDeclarations(&w, item, h.Outputs[g.Name]); err != nil {
			return w, err
		}
	}

	// The worker's past throughput, and the units that it still has from an earlier connection.
	w.Paces = h.Throughput
	for i := range w.Paces {
		if err := w.Paces[i].Validate(); err != nil {
			return w, err
		}
	}

	for _, item := range h.Announced {
		u, err := sample.ParseUnit(item)
		if err != nil {
			return w, err
		}
		w.Holds = append(w.Holds, u)
	}
	return w, nil
}

// addDeclarations validates what a generator declares, and adds it to w: what the generator needs to run, its settings,
// and outputs, the members (files) of its samples. The worker's maps stay nil until a generator declares something.
func addDeclarations(w *loop.Worker, item Generator, outputs []string) error {
	if need := (loop.Need{Batch: item.Batch, Memory: item.Memory}); need != (loop.Need{}) {
		if err := need.Validate(); err != nil {
			return fmt.Errorf("generator %s: %w", item.Name, err)
		}
		if w.Needs == nil {
			w.Needs = make(map[string]loop.Need)
		}
		w.Needs[item.Name] = need
	}

	if len(item.Settings) > 0 {
		if err := item.Settings.Validate(); err != nil {
			return fmt.Errorf("generator %s: %w", item.Name, err)
		}
		if w.Settings == nil {
			w.Settings = make(map[string]loop.Choices)
		}
		w.Settings[item.Name] = item.Settings
	}

	if len(outputs) > 0 {
		if len(outputs) > sample.MaxMembers {
			return invalid.Errorf("outputs", "%d of generator %s; at most %d are allowed",
				len(outputs), item.Name, sample.MaxMembers)
		}

		// Hashing an empty member validates its name.
		for _, name := range outputs {
			if _, err := sample.SampleDigest([]loop.Member{{Ext: Clip(name)}}); err != nil {
				return err
			}
		}
		if w.Outputs == nil {
			w.Outputs = make(map[string][]string)
		}
		w.Outputs[item.Name] = outputs
	}
	return nil
}

// Parse validates a delivery and converts it.
func (d *Delivery) Parse() ([]loop.Delivery, error) {
	generator, err := d.Generator.Parse()
	if err != nil {
		return nil, err
	}

	deliveries := make([]loop.Delivery, len(d.Units))
	sampleCount := 0
	for i := range d.Units {
		finished := &d.Units[i]
		u, err := sample.ParseUnit(finished.Unit)
		if err != nil {
			return nil, err
		}
		if finished.Millis < 0 || finished.Loading < 0 {
			return nil, invalid.Errorf("millis", "%d is not a time", min(finished.Millis, finished.Loading))
		}

		deliveries[i] = loop.Delivery{
			Worker:    d.Worker,
			Unit:      u,
			Generator: generator,
			Millis:    finished.Millis,
			Loading:   finished.Loading,
			Meter:     finished.Meter,
		}

		// A bundle is either inline or staged, and only a staged one can have been uploaded directly.
		if len(finished.Bundle) > 0 {
			deliveries[i].Bytes = finished.Bundle
		} else {
			deliveries[i].Direct = finished.Direct
		}
		sampleCount += u.Count
	}

	if len(deliveries) == 0 || sampleCount > sample.MaxUnit {
		return nil, invalid.Errorf("made", "%d units of %d samples", len(deliveries), sampleCount).
			WithRemedy("at least one unit, and at most %d samples in a delivery", sample.MaxUnit)
	}
	samples, err := decodeRows(d.Rows, sampleCount)
	if err != nil {
		return nil, err
	}

	// The rows of all units form one stream: give each unit its part, and attach the errors of its failed samples.
	for i := range deliveries {
		n := deliveries[i].Unit.Count
		deliveries[i].Samples = samples[:n:n]
		samples = samples[n:]

		for _, e := range d.Units[i].Errors {
			row := e.Index - deliveries[i].Unit.First // an index below First wraps around, and is rejected too
			if row >= uint64(n) {
				return nil, invalid.Errorf("errors", "index %d is not of unit %s", e.Index, deliveries[i].Unit.ID())
			}
			deliveries[i].Samples[row].Error = e.Error
		}

		if err := deliveries[i].Validate(); err != nil {
			return nil, err
		}
	}

	return deliveries, nil
}
