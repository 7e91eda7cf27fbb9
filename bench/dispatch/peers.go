package dispatch

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"hone/bench/measure"
)

// peer is a third-party job queue. The bench/peers binary starts it empty for each run.
type peer struct {
	o    *options
	kind string
}

// peerContenders returns the requested peers, or all that are installed.
func (o *options) peerContenders(ctx context.Context) ([]contender, error) {
	if o.competitorBinary == "" {
		return nil, nil
	}

	out, err := exec.CommandContext(ctx, o.competitorBinary, "--peer", "list").Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", o.competitorBinary, err)
	}
	kinds, err := measure.ChosenOf("peer", o.competitors, strings.Fields(string(out)))
	if err != nil {
		return nil, err
	}

	var all []contender
	for _, kind := range slices.Compact(kinds) {
		all = append(all, &peer{o, kind})
	}
	return all, nil
}

func (p *peer) name() string { return p.kind }

func (p *peer) close() error { return nil }

func (p *peer) runOnce(ctx context.Context, connections int) (r runResult, err error) {
	window := max(connections, p.o.window)
	command := exec.CommandContext(ctx, p.o.competitorBinary, "--peer", p.kind, "--connections",
		strconv.Itoa(connections), "--window", strconv.Itoa(window),
		"--payload", strconv.Itoa(p.o.payload), "--seconds", p.o.duration.String(), "--dir", p.o.dir)
	var stderr bytes.Buffer
	command.Stderr = &stderr
	out, err := command.Output()
	if err != nil {
		return r, fmt.Errorf("%s: %w\n%s", p.o.competitorBinary, err, stderr.String())
	}

	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var m measure.Measure
		if err := decoder.Decode(&m); err != nil {
			return r, fmt.Errorf("%s: %w", p.o.competitorBinary, err)
		}
		r.measures = append(r.measures, m)
	}

	if len(r.measures) == 0 || !strings.HasSuffix(r.measures[0].Name, "/units") {
		return r, errors.New("the peer reported no throughput")
	}
	r.rate = r.measures[0].Value
	r.note = r.measures[0].Note
	r.measures = r.measures[1:]
	return r, nil
}
