package dispatch

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime/pprof"
	"time"

	"github.com/urfave/cli/v3"
	"golang.org/x/sync/errgroup"

	"hone/api"
	"hone/bench/testbed"
	"hone/coordinator"
	"hone/coordinator/replica"
	"hone/dataset/lake"
	"hone/gpuworker"
	"hone/internal/gcpacing"
	"hone/loop"
	"hone/loop/sample"
	"hone/server/httpapi"
)

// CoreNodeCommand is a node of the core cycle; the benchmark starts three of them. A cycle is the path of a unit from
// its lease to its commit. The core cycle leaves out the samples' bytes and the gates, so that it measures only
// dispatch and replication.
func CoreNodeCommand() *cli.Command {
	return &cli.Command{
		Name:   "core-node",
		Hidden: true,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "node"}, &cli.StringFlag{Name: "data"}, &cli.StringFlag{Name: "lake"},
			&cli.StringFlag{Name: "listen"}, &cli.StringFlag{Name: "peer-listen"}, &cli.StringFlag{Name: "join"},
			&cli.StringFlag{Name: "profile"},
		},
		Action: func(ctx context.Context, cmd *cli.Command) error {
			if to := cmd.String("profile"); to != "" {
				stop, err := startProfile(filepath.Join(to, cmd.String("node")+".pprof"))
				if err != nil {
					return err
				}
				defer stop()
			}
			return coreNode(ctx, cmd)
		},
	}
}

// startProfile writes a CPU profile of this process until stop is called.
func startProfile(path string) (stop func(), err error) {
	file, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	if err := pprof.StartCPUProfile(file); err != nil {
		return nil, errors.Join(err, file.Close())
	}

	return func() {
		pprof.StopCPUProfile()
		_ = file.Close()
	}, nil
}

// coreNode is `hone serve` without ingest, gates and view.
func coreNode(ctx context.Context, cmd *cli.Command) error {
	listener, err := net.Listen("tcp", cmd.String("listen"))
	if err != nil {
		return err
	}
	peers, err := net.Listen("tcp", cmd.String("peer-listen"))
	if err != nil {
		return err
	}
	store, err := lake.Open(lake.Options{Dir: cmd.String("lake")})
	if err != nil {
		return err
	}
	defer store.Close()

	// Create the Raft node. A node that joins needs the existing cluster's ID.
	options := replica.Options{
		Dir:   filepath.Join(cmd.String("data"), "raft"),
		Name:  cmd.String("node"),
		Peers: &replica.Peers{Listener: peers},
		URL:   "http://" + cmd.String("listen"),
	}
	options.Logger = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	if join := cmd.String("join"); join != "" {
		joined, err := api.New(join).Node(ctx)
		if err != nil {
			return err
		}
		options.Cluster = joined.Cluster
		options.Join = []string{join}
	}
	node, err := replica.New(options)
	if err != nil {
		return err
	}

	// Wire the real coordinator, worker hub and API to stubs of the gate stage and the view.
	coord := coordinator.New(coordinator.Options{
		Node:       node,
		Gates:      acceptAll{},
		Parts:      store,
		Staging:    noStaging{store},
		Collection: store,
		View:       noView{},
		Logger:     options.Logger,
		Build:      "bench",
	})
	hub := gpuworker.NewHub(gpuworker.HubOptions{Dispatcher: coord, Receiver: coord, Logger: options.Logger})

	mux := http.NewServeMux()
	httpapi.Register(httpapi.NewAPI(mux, "bench", httpapi.BodyMemory{Shared: 512 << 20, Single: 1 << 30}), httpapi.Options{
		Coordinator: coord,
		Gates:       acceptAll{},
		Staging:     noStaging{store},
		Objects:     store,
		Samples:     noView{},
		Queries:     noView{},
		Logger:      options.Logger,
		Version:     "bench",
		Started:     time.Now(),
	})
	mux.Handle("GET /v1/workers", hub)

	group, ctx := errgroup.WithContext(ctx)
	server := &http.Server{Handler: httpapi.RouteToLeader(coord, nil, mux)}
	group.Go(func() error { return gcpacing.Run(ctx, gcpacing.ServerGarbage) })
	group.Go(func() error { return hub.Run(ctx) })
	group.Go(func() error { return coord.Run(ctx) })
	group.Go(func() error {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			return err
		}
		return nil
	})
	group.Go(func() error {
		<-ctx.Done()
		return server.Close()
	})
	return group.Wait()
}

// noStaging is a lake without a staging area to sweep.
type noStaging struct{ *lake.Lake }

func (noStaging) Sweep(context.Context, string, string) error { return nil }

// acceptAll is a gate stage that accepts every delivery without reading its bytes. Its rows are the same size as those
// of real samples.
type acceptAll struct{}

func (acceptAll) Judge(
	_ context.Context,
	lookup func(string, int) (*loop.Definition, []string, error),
	_ uint64,
	deliveries []loop.Delivery,
) ([]loop.Judged, error) {
	out := make([]loop.Judged, len(deliveries))
	for i := range deliveries {
		d := &deliveries[i]
		out[i].Delivery = *d
		definition, _, err := lookup(d.Unit.Campaign, d.Unit.Round)
		if err != nil {
			out[i].Err = err
			continue
		}

		for k, s := range d.Samples {
			name := d.Unit.Name(k)
			out[i].Verdicts = append(out[i].Verdicts, loop.Verdict{Index: s.Index, Accepted: true})
			out[i].Samples = append(out[i].Samples, loop.SampleRow{
				Campaign: d.Unit.Campaign,
				Name:     name,
				Seed:     sample.SampleSeed(definition.Seed, name),
				Scenario: loop.Scenario{
					Codes:     make([]loop.Code, len(definition.Space.Factors)),
					Fractions: make([]uint32, len(definition.Space.Factors)),
				},
				Weight:    1,
				Digest:    s.Digest,
				Address:   loop.Address{Key: testbed.PlaceholderPack, Offset: s.Offset, Length: s.Length},
				Worker:    d.Worker,
				Generator: d.Generator.Name + "@" + d.Generator.Version,
			})
		}
	}

	return out, nil
}

func (acceptAll) CheckGates([]string) error { return nil }

func (acceptAll) Members() map[string][]string { return nil }

func (acceptAll) Import(context.Context, uint64, loop.Delivery, map[uint64]bool, uint64) (loop.Judged, error) {
	return loop.Judged{}, errNoView
}

// noView is a stub view: a single-round campaign never queries it.
type noView struct{ coordinator.View }

var errNoView = fmt.Errorf("this node has no view: %w", errors.ErrUnsupported)

func (noView) Evidence(context.Context, loop.EvidenceQuery) (loop.Evidence, uint64, error) {
	return loop.Evidence{}, 0, errNoView
}

func (noView) Committed(context.Context, loop.Selection, ...uint64) iter.Seq2[loop.CommittedSample, error] {
	return func(yield func(loop.CommittedSample, error) bool) { yield(loop.CommittedSample{}, errNoView) }
}

func (noView) Locate(context.Context, []loop.Digest) (map[loop.Digest]loop.Address, error) {
	return nil, errNoView
}

func (noView) SamplesOfWorker(context.Context, string, loop.Unit, uint64) ([]loop.KeptSample, error) {
	return nil, nil
}

func (noView) SamplesByDigest(context.Context, []loop.Digest, uint64) ([]loop.KeptSample, error) {
	return nil, nil
}

func (noView) ImportedSamples(
	context.Context, string, string, loop.Place, int, int, uint64,
) (*loop.Space, []loop.ImportedSample, error) {
	return nil, nil, errNoView
}

func (noView) Query(context.Context, string, uint64) (api.Table, error) {
	return api.Table{}, errNoView
}

func (noView) Sequence() uint64 { return 0 }
