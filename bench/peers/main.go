// Command peers measures third-party job queues the way `bench dispatch` measures Hone: a worker receives a job of a
// few hundred bytes and does nothing, and the job is done when the queue confirms it. The command is a separate module,
// to keep its dependencies out of Hone.
//
// Each run starts an empty server and stops it afterwards. The output is JSON lines in the format of bench.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"time"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "peers:", err)
		os.Exit(1)
	}
}

// measure is one figure: one line.
type measure struct {
	Name  string  `json:"name"`
	Value float64 `json:"value"`
	Unit  string  `json:"unit,omitempty"`
	Note  string  `json:"note,omitempty"`
}

// run measures the peer (job queue) that the flags name, and prints its figures. With the argument nats-server, the
// process is that peer's server instead.
func run(ctx context.Context, args []string) error {
	if len(args) > 0 && args[0] == "nats-server" {
		return natsServer(ctx, args[1:])
	}

	var o options
	flags := flag.NewFlagSet("peers", flag.ContinueOnError)
	name := flags.String("peer", "",
		"one of "+strings.Join(names(), ", ")+"; list names those that can be started here")
	flags.IntVar(&o.connections, "connections", 8, "number of worker connections")
	flags.IntVar(&o.window, "window", 4000, "jobs in flight across all connections")
	flags.IntVar(&o.payload, "payload", 300, "bytes of a job")
	flags.DurationVar(&o.seconds, "seconds", 5*time.Second, "how long jobs are enqueued, and then processed")
	flags.IntVar(&o.rate, "rate", 0,
		"also enqueue this many jobs a second, for --seconds, and measure their start latency")
	flags.StringVar(&o.dir, "dir", "", "parent of the server's data directory (default: a temporary one)")
	if err := flags.Parse(args); err != nil {
		return err
	}

	if *name == "list" {
		for _, p := range peers {
			if p.missing() == nil {
				fmt.Println(p.name)
			}
		}
		return nil
	}

	at := slices.IndexFunc(peers, func(p kind) bool { return p.name == *name })
	validLoad := o.connections >= 1 && o.window >= o.connections
	validSizes := o.payload >= 16 && o.seconds >= time.Second
	if at < 0 || flags.NArg() > 0 || !validLoad || !validSizes {
		return fmt.Errorf(
			"--peer must be one of %s, --window at least --connections, --payload at least 16, --seconds at least 1s",
			strings.Join(names(), ", "))
	}

	if err := peers[at].missing(); err != nil {
		return err
	}
	dir, err := os.MkdirTemp(o.dir, "peer-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	// PostgreSQL runs as a different user.
	if err := os.Chmod(dir, 0o755); err != nil {
		return err
	}

	o.dir = dir
	measures, err := read(ctx, &peers[at], &o)
	encoder := json.NewEncoder(os.Stdout)
	encoder.SetEscapeHTML(false)

	for _, m := range measures {
		if err := encoder.Encode(m); err != nil {
			return err
		}
	}
	return err
}

func names() []string {
	var all []string
	for _, p := range peers {
		all = append(all, p.name)
	}
	return all
}
