package main

import (
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// natsServer runs the NATS server, in a separate process.
func natsServer(ctx context.Context, args []string) error {
	var o server.Options
	flags := flag.NewFlagSet("nats-server", flag.ContinueOnError)
	flags.IntVar(&o.Port, "port", 0, "")
	flags.StringVar(&o.StoreDir, "dir", "", "")
	flags.BoolVar(&o.SyncAlways, "sync-always", false, "")
	if err := flags.Parse(args); err != nil {
		return err
	}

	o.Host = "127.0.0.1"
	o.JetStream = true
	o.NoSigs = true
	o.NoLog = true
	o.SyncInterval = 2 * time.Minute // the default of its configuration file
	s, err := server.NewServer(&o)
	if err != nil {
		return err
	}

	s.Start()
	<-ctx.Done()
	s.Shutdown()
	s.WaitForShutdown()
	return nil
}

// natsQueue is a JetStream work queue.
type natsQueue struct {
	process *exec.Cmd
	url     string
	double  bool         // workers wait until the server confirms each acknowledgement
	conn    *nats.Conn   // the producer's connection
	open    []*nats.Conn // the workers' connections
	working sync.WaitGroup
}

// natsKind returns a function that starts a server with an empty work queue. With syncAlways, each write is synced.
func natsKind(syncAlways, double bool) func(context.Context, *options) (queue, error) {
	return func(ctx context.Context, o *options) (queue, error) {
		port, err := freePort()
		if err != nil {
			return nil, err
		}

		self, err := os.Executable()
		if err != nil {
			return nil, err
		}

		q := &natsQueue{url: "nats://127.0.0.1:" + strconv.Itoa(port), double: double}
		args := []string{"nats-server", "--port", strconv.Itoa(port), "--dir", o.dir}
		if syncAlways {
			args = append(args, "--sync-always")
		}
		q.process, err = launch(exec.Command(self, args...))
		if err != nil {
			return nil, err
		}

		err = within(ctx, func() (err error) {
			q.conn, err = nats.Connect(q.url)
			return err
		})
		if err != nil {
			return nil, errors.Join(err, q.stop())
		}

		js, err := jetstream.New(q.conn)
		if err == nil {
			_, err = js.CreateStream(ctx, jetstream.StreamConfig{
				Name:               "JOBS",
				Subjects:           []string{"jobs"},
				Retention:          jetstream.WorkQueuePolicy,
				Storage:            jetstream.FileStorage,
				AllowAtomicPublish: true,
			})
		}

		if err == nil {
			_, err = js.CreateConsumer(ctx, "JOBS", jetstream.ConsumerConfig{
				Durable:       "workers",
				AckPolicy:     jetstream.AckExplicitPolicy,
				MaxAckPending: o.window,
				AckWait:       time.Minute,
			})
		}

		if err != nil {
			return nil, errors.Join(err, q.stop())
		}
		return q, nil
	}
}

// put publishes an atomic batch. Headers mark the messages of a batch, and the last one commits it, so only the last
// waits for an acknowledgement. A single job needs no headers.
func (q *natsQueue) put(ctx context.Context, jobs [][]byte) error {
	id := rand.Text()
	for i, job := range jobs {
		m := nats.NewMsg("jobs")
		m.Data = job
		if len(jobs) > 1 {
			m.Header.Set("Nats-Batch-Id", id)
			m.Header.Set("Nats-Batch-Sequence", strconv.Itoa(i+1))
		}

		if i < len(jobs)-1 {
			if err := q.conn.PublishMsg(m); err != nil {
				return err
			}
			continue
		}

		if len(jobs) > 1 {
			m.Header.Set("Nats-Batch-Commit", "1")
		}
		js, err := jetstream.New(q.conn)
		if err != nil {
			return err
		}

		ack, err := js.PublishMsg(ctx, m)
		if err != nil {
			return err
		}
		if ack.Stream != "JOBS" {
			return fmt.Errorf("published to %q", ack.Stream)
		}
	}

	return nil
}

// work starts a consumer on each connection, and returns. The consumers call started with each job, and done once it is
// acknowledged. They share the window of unacknowledged jobs, with at most 200 each.
func (q *natsQueue) work(ctx context.Context, o *options, started func([]byte), done func()) error {
	windowEach := max(1, min(200, o.window/o.connections))
	for range o.connections {
		conn, err := nats.Connect(q.url)
		if err != nil {
			return err
		}

		q.open = append(q.open, conn)
		js, err := jetstream.New(conn)
		if err != nil {
			return err
		}

		consumer, err := js.Consumer(ctx, "JOBS", "workers")
		if err != nil {
			return err
		}

		acksInFlight := make(chan struct{}, windowEach)
		consuming, err := consumer.Consume(func(m jetstream.Msg) {
			started(m.Data())
			if !q.double {
				if m.Ack() == nil {
					done()
				}
				return
			}

			// The window also limits the acknowledgements in flight.
			acksInFlight <- struct{}{}
			q.working.Go(func() {
				defer func() { <-acksInFlight }()
				if m.DoubleAck(ctx) == nil {
					done()
				}
			})
		}, jetstream.PullMaxMessages(windowEach))
		if err != nil {
			return err
		}
		context.AfterFunc(ctx, consuming.Stop)
	}

	return nil
}

func (q *natsQueue) stop() error {
	q.working.Wait()
	for _, conn := range append(q.open, q.conn) {
		if conn != nil {
			conn.Close()
		}
	}
	return end(q.process)
}

// launch starts a server.
func launch(c *exec.Cmd) (*exec.Cmd, error) {
	c.Stderr = os.Stderr
	if err := c.Start(); err != nil {
		return nil, err
	}
	return c, nil
}

// end stops a server.
func end(c *exec.Cmd) error {
	if err := c.Process.Signal(syscall.SIGINT); err != nil {
		return err
	}
	_ = c.Wait() // it was interrupted above
	return nil
}

// within retries try for up to 30 seconds.
func within(ctx context.Context, try func() error) (err error) {
	for range 300 {
		if err = try(); err == nil {
			return nil
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return err
}

func freePort() (int, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, err
	}
	defer l.Close()
	return l.Addr().(*net.TCPAddr).Port, nil
}
