package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/bench/measure"
	"hone/server"
)

// maxSecureCost is the share of throughput that TLS and tokens may cost.
const maxSecureCost = .05

// operatorToken waits for the token that a secure server writes into its data directory at its first start.
func operatorToken(ctx context.Context, data string) (token string, err error) {
	err = waitUntil(ctx, startTimeout, "the server writes its operator's token", func() bool {
		text, _ := os.ReadFile(server.OperatorTokenPath(data)) // missing until then
		token = strings.TrimSpace(string(text))
		return token != ""
	})
	return token, err
}

// compareWithPlain compares runs on a secure server with the plain runs that they alternated with. Its ratio is the
// mean of the pairs' ratios.
func compareWithPlain(name, unit string, secure, plain []float64) measure.Measure {
	ratios := make([]float64, min(len(secure), len(plain)))
	for i := range ratios {
		ratios[i] = secure[i] / plain[i]
	}

	value, _, _ := measure.Interval(secure)
	baseline, _, _ := measure.Interval(plain)
	ratio, lower, upper := measure.Interval(ratios)
	m := measure.Measure{
		Name:     name,
		Value:    value,
		Unit:     unit,
		Baseline: &baseline,
		Ratio:    &ratio,
		Note:     "with TLS and tokens; the baseline has neither",
	}.Within(lower, upper)
	if strings.HasSuffix(unit, "/s") { // only throughput has a goal
		m = m.WithGoal(ratio > 1-maxSecureCost, "above %.2f of the baseline", 1-maxSecureCost)
	}
	return m
}

// measureSecureAnalytics runs the same posts and queries on a plain and a secure server, alternately.
func measureSecureAnalytics(
	ctx context.Context, binary string, duration time.Duration,
) (all []measure.Measure, err error) {
	dir, err := os.MkdirTemp("", "hone-analytics-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)

	binary, err = buildIfNeeded(ctx, binary, dir)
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
		servers[i], err = startAnalyticsBench(ctx, binary, data, duration, i == secureIndex)
		if err != nil {
			return nil, err
		}
		defer servers[i].stop()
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
			m := compareWithPlain("secure/"+name, units[n], figures[n][secureIndex], figures[n][plainIndex])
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
			return []float64{milliseconds(latencies[len(latencies)/2])}, err
		}))
	return all, err
}

// clientOf returns a client that tries one node once.
func clientOf(n *node) *api.Client {
	client := api.NewWithToken(n.url, n.token)
	client.Patience = 0
	return client
}
