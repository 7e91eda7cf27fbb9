package coordinatortest

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"sync"

	"hone/loop"
	"hone/loop/sample"
)

// Gates is a fake gate stage. It accepts every sample for which Reject names no gate.
type Gates struct {
	Lake *Lake

	mu sync.Mutex
	// Reject returns the gate that rejects a sample, and the reason.
	Reject func(d *loop.Delivery, n loop.Name) (gate, reason string)
	// KeepAll keeps every rejected sample for review, whatever room the campaign has.
	KeepAll bool
	// Fingerprint returns the fingerprint of an accepted sample.
	Fingerprint func(campaign string, n loop.Name) []byte
	// Refuse injects an error for one delivery, and Broken for the whole stage.
	Refuse func(d *loop.Delivery) error
	Broken func() error
	// Judged lists the units that the gates have run on, in order.
	Judged []loop.Unit
	// By lists the gates that applied to each unit in Judged.
	By [][]string
}

// Set changes the fake under its lock, so it is safe while the coordinator runs.
func (g *Gates) Set(change func(*Gates)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change(g)
}

func sampleBytes(campaign string, n loop.Name) []byte { return []byte(campaign + "/" + n.Key()) }

// SampleDigest returns the digest of a sample's fake bytes.
func SampleDigest(campaign string, n loop.Name) loop.Digest {
	return sha256.Sum256(sampleBytes(campaign, n))
}

// Judge runs the gates on a batch of deliveries. lookup returns the definition and the gates of a campaign's round.
func (g *Gates) Judge(
	ctx context.Context,
	lookup func(string, int) (*loop.Definition, []string, error),
	epoch uint64,
	deliveries []loop.Delivery,
) ([]loop.Judged, error) {
	g.mu.Lock()
	broken := g.Broken
	g.mu.Unlock()

	// Called without the lock: synctest does not treat a goroutine that waits for a mutex as durably blocked.
	if broken != nil {
		if err := broken(); err != nil {
			return nil, err
		}
	}

	g.mu.Lock()
	defer g.mu.Unlock()

	out := make([]loop.Judged, len(deliveries))
	for i := range deliveries {
		out[i] = g.judge(lookup, epoch, &deliveries[i])
	}
	return out, ctx.Err()
}

// judge runs the gates on one delivery, and stores the accepted samples as a pack. The caller holds g.mu.
func (g *Gates) judge(
	lookup func(string, int) (*loop.Definition, []string, error), epoch uint64, d *loop.Delivery,
) loop.Judged {
	fail := func(err error) loop.Judged { return loop.Judged{Delivery: *d, Err: fmt.Errorf("court: %w", err)} }
	_, gates, err := lookup(d.Unit.Campaign, d.Unit.Round)
	if err != nil {
		return fail(err)
	}
	if !g.Lake.IsStaged(d.Worker, d.Unit) {
		return fail(loop.ErrStagingGone)
	}

	if g.Refuse != nil {
		if err := g.Refuse(d); err != nil {
			return fail(err)
		}
	}

	g.Judged = append(g.Judged, d.Unit)
	g.By = append(g.By, gates)

	// Give each sample a verdict and a row. The rows get their pack's key once the pack is stored.
	judged := loop.Judged{Delivery: *d}
	var pack []byte
	for k := range d.Unit.Count {
		name := d.Unit.Name(k)
		verdict := loop.Verdict{Index: name.Index, Accepted: true}
		if g.Reject != nil {
			gate, reason := g.Reject(d, name)
			if gate != "" || reason != "" { // the generator has no gate name
				verdict = loop.Verdict{Index: name.Index, Gate: gate, Reason: reason}
			}
		}

		judged.Verdicts = append(judged.Verdicts, verdict)
		if !verdict.Accepted {
			judged.Rejected = append(judged.Rejected, loop.VerdictRow{
				Campaign: d.Unit.Campaign,
				Name:     name,
				Worker:   d.Worker,
				Gate:     verdict.Gate,
				Reason:   verdict.Reason,
			})
			continue
		}

		content := sampleBytes(d.Unit.Campaign, name)
		judged.Samples = append(judged.Samples, loop.SampleRow{
			Campaign: d.Unit.Campaign,
			Name:     name,
			Weight:   1,
			Worker:   d.Worker,
			Digest:   SampleDigest(d.Unit.Campaign, name),
			Address:  loop.Address{Offset: int64(len(pack)), Length: int64(len(content))},
		})
		if g.Fingerprint != nil {
			judged.Samples[len(judged.Samples)-1].Fingerprint = g.Fingerprint(d.Unit.Campaign, name)
		}
		pack = append(pack, content...)
	}

	if len(judged.Samples) > 0 {
		object, err := g.Lake.Put("packs", epoch, int64(len(judged.Samples)), pack)
		if err != nil {
			return fail(err)
		}
		for k := range judged.Samples {
			judged.Samples[k].Address.Key = object.Key
		}
		judged.Packs = []loop.Object{object}
	}

	// Kept rejections get a pack of their own, with placeholder bytes that all of them refer to.
	if g.KeepAll && len(judged.Rejected) > 0 {
		object, err := g.Lake.Put("packs", epoch, int64(len(judged.Rejected)), []byte("rejected "+d.Unit.ID()))
		if err != nil {
			return fail(err)
		}
		for k := range judged.Rejected {
			judged.Rejected[k].Address = loop.Address{Key: object.Key, Length: object.Bytes}
		}
		judged.Packs = append(judged.Packs, object)
	}
	return judged
}

// Import packs samples without running any gate.
func (g *Gates) Import(
	ctx context.Context, epoch uint64, d loop.Delivery, omitted map[uint64]bool, first uint64,
) (loop.Judged, error) {
	judged := loop.Judged{Delivery: d}
	in, _, err := g.Lake.OpenStaged(ctx, d.Worker, d.Unit.ID(), loop.Bundle)
	if err != nil {
		return judged, loop.ErrStagingGone
	}

	bundle, err := io.ReadAll(in)
	if err != nil {
		return judged, err
	}
	object, err := g.Lake.Put("packs", epoch, int64(len(d.Samples)), bundle)
	if err != nil {
		return judged, err
	}

	for i, s := range d.Samples {
		_, _, digest, err := sample.ReadSample(bundle[s.Offset:s.Offset+s.Length], sample.MaxSampleBytes)
		if err != nil || digest != s.Digest {
			return judged, &loop.Error{Field: "digest", Problem: fmt.Sprintf("%v, %s", err, digest)}
		}

		if omitted[s.Index] {
			continue
		}
		name := d.Unit.Name(i)
		name.Index = first + uint64(len(judged.Samples))
		judged.Samples = append(judged.Samples, loop.SampleRow{
			Campaign: d.Unit.Campaign,
			Name:     name,
			Weight:   1,
			Digest:   digest,
			Address:  loop.Address{Key: object.Key, Offset: s.Offset, Length: s.Length},
		})
	}

	judged.Packs = []loop.Object{object}
	return judged, nil
}

// Members reports that the gate "blank" requires an image.
func (g *Gates) Members() map[string][]string { return map[string][]string{"blank": {"image.*"}} }

// CheckGates accepts only the gate "blank".
func (g *Gates) CheckGates(names []string) error {
	for i, name := range names {
		if name != "blank" {
			return &loop.Error{
				Field:   fmt.Sprintf("gates[%d]", i),
				Problem: fmt.Sprintf("there is no gate %q", name),
				Remedy:  "blank",
			}
		}
	}
	return nil
}
