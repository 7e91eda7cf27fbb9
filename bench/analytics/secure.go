package analytics

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"hone/bench/measure"
	"hone/bench/testbed"
)

// measureSecureAnalytics runs the same posts and queries on a plain and a secure server, alternately.
func measureSecureAnalytics(
	ctx context.Context, binary string, duration time.Duration,
) (all []measure.Measure, err error) {
	dir, err := os.MkdirTemp("", "hone-analytics-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)

	binary, err = testbed.Build(ctx, binary, dir)
	if err != nil {
		return nil, err
	}

	const (
		plainIndex  = 0
		secureIndex = 1
	)
	var servers [2]*analyticsBench
	for i := range servers {
		data := filepath.Join(dir, fmt.Sprint("server", i))
		server, err := testbed.StartServer(ctx, binary, data, i == secureIndex)
		if err != nil {
			return nil, err
		}
		defer server.Stop()
		servers[i] = &analyticsBench{Server: server, duration: duration}
	}

	// compare alternates the servers, and which of them goes first. run returns one figure for each of names.
	compare := func(names, units []string, run func(b *analyticsBench) ([]float64, error)) error {
		figures := make([][2][]float64, len(names)) // by name, server and turn
		for turn := range measure.OrQuick(10, 1) {
			for _, i := range []int{turn % 2, 1 - turn%2} {
				got, err := run(servers[i])
				if err != nil {
					return err
				}
				for n, figure := range got {
					figures[n][i] = append(figures[n][i], figure)
				}
			}
		}

		for n, name := range names {
			m := measure.CompareWithPlain("secure/"+name, units[n], figures[n][secureIndex], figures[n][plainIndex])
			all = append(all, m)
		}
		return nil
	}

	for _, rows := range []int{10_000, 100} {
		name := fmt.Sprint("ingest/", rows)
		err = errors.Join(err, compare([]string{name, name + "/processors"},
			[]string{"rows/s", "µs/row"}, func(b *analyticsBench) ([]float64, error) {
				speed, cost, err := b.ingestForDuration(ctx, rows)
				return []float64{speed, cost}, err
			}))
	}

	err = errors.Join(err,
		compare([]string{"stream/arrow"}, []string{"rows/s"}, func(b *analyticsBench) ([]float64, error) {
			speed, err := b.stream(ctx)
			return []float64{speed}, err
		}))
	err = errors.Join(err,
		compare([]string{"small/median"}, []string{"ms"}, func(b *analyticsBench) ([]float64, error) {
			latencies, err := b.postSingleRows(ctx)
			slices.Sort(latencies)
			return []float64{measure.Milliseconds(latencies[len(latencies)/2])}, err
		}))
	return all, err
}
