package decision

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

// store caches finished campaigns in a file, one JSON line each.
type store struct {
	path string
	done []*campaignResult
}

func openStore(path string) (*store, error) {
	s := &store{path: path}
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()

	scanner := bufio.NewScanner(file)
	scanner.Buffer(nil, 1<<20)
	for scanner.Scan() {
		c := &campaignResult{}
		if err := json.Unmarshal(scanner.Bytes(), c); err != nil || len(c.Points) == 0 {
			return nil, fmt.Errorf("%s: line %d is not a campaign; delete the line to run it again",
				path, len(s.done)+1)
		}
		s.done = append(s.done, c)
	}
	return s, scanner.Err()
}

// find returns the stored campaign with these settings, or nil.
func (s *store) find(wanted settings) *campaignResult {
	for _, c := range s.done {
		if c.settings == wanted {
			return c
		}
	}
	return nil
}

func (s *store) add(c *campaignResult) error {
	s.done = append(s.done, c)
	file, err := os.OpenFile(s.path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	return errors.Join(json.NewEncoder(file).Encode(c), file.Close())
}

// campaigns returns the results for the settings, in order. It runs those missing from the store, o.concurrency at a
// time.
func (o *options) campaigns(ctx context.Context, wanted []settings) ([]*campaignResult, error) {
	s, err := openStore(o.store)
	if err != nil {
		return nil, err
	}

	var missing []settings
	for _, w := range wanted {
		if s.find(w) == nil {
			missing = append(missing, w)
		}
	}

	// Store each campaign as soon as it finishes, so that an interruption loses only those that are running.
	var lock sync.Mutex
	finished := 0
	start := time.Now()
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(o.concurrency)

	for _, w := range missing {
		group.Go(func() error {
			if ctx.Err() != nil {
				return ctx.Err()
			}

			c, err := o.campaign(ctx, w)
			if err != nil {
				return fmt.Errorf("world %s, strategy %s, seed %d: %w", w.World, w.Strategy, w.Seed, err)
			}

			lock.Lock()
			defer lock.Unlock()

			finished++
			remaining := time.Since(start) / time.Duration(finished) * time.Duration(len(missing)-finished)
			fmt.Fprintf(o.log, "campaign %d of %d: %s, worst slice %.3f, mean %.4f, %.0f s; about %s left\n",
				finished, len(missing), w.title(), c.afterPlannedRounds().worst(),
				c.afterPlannedRounds().Mean, c.Seconds, remaining.Round(time.Second))
			return s.add(c)
		})
	}

	if err := group.Wait(); err != nil {
		return nil, err
	}

	out := make([]*campaignResult, len(wanted))
	for i, w := range wanted {
		out[i] = s.find(w)
	}
	return out, nil
}

func (s settings) title() string {
	null := ""
	if s.Null {
		null = " (null)"
	}
	growing := ""
	if s.FirstRoundSamples > 0 {
		growing = fmt.Sprintf(" from %d", s.FirstRoundSamples)
	}
	return fmt.Sprintf("%s%s %s%s seed %d", s.World, null, s.Strategy, growing, s.Seed)
}

// campaign runs one campaign.
func (o *options) campaign(ctx context.Context, w settings) (*campaignResult, error) {
	start := time.Now()
	world, err := newWorld(w.World, w.Null)
	if err != nil {
		return nil, err
	}

	testSet, err := world.testSet(w.Seed)
	if err != nil {
		return nil, fmt.Errorf("exam: %w", err)
	}

	a := &arm{settings: w, world: world, testSet: testSet}
	if o.explain {
		a.log = o.log
	}
	c, err := a.run(ctx)
	if err != nil {
		return nil, err
	}

	c.Seconds = time.Since(start).Seconds()
	return c, nil
}
