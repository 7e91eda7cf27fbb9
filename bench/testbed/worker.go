package testbed

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/gorilla/websocket"

	"hone/api/leadersocket"
	"hone/gpuworker"
	"hone/gpuworker/wire"
	"hone/loop"
	"hone/loop/sample"
)

// worker is a simulated worker connection. It sends credits, the server answers each with the lease of a unit (a batch
// of samples), and the worker delivers the unit. In a closed loop it answers each lease with a delivery immediately.
// Otherwise it sends the delivery with its next request, as an agent does. A real agent spools to disk and runs
// generators, and with a thousand agents on one machine that work would dominate the measurement.
//
// Messages collect in the buffer of tcp, and reach the network only when that is flushed:
//
//	event                      what is sent
//	before each read           the buffer, then the pending credits (sendCreditsAndFlush)
//	requestUnits               the buffer, the pending credits, then the pending deliveries
//	a staged upload has ended  the buffer, which in a closed loop has its delivery
type worker struct {
	name string
	load *LoadGenerator
	conn *websocket.Conn
	tcp  *bufferedConn
	// maxInline is the maximum size of a bundle that is sent inline with its delivery.
	maxInline int

	// mu guards the fields below, and serialises writes to conn.
	mu sync.Mutex
	// A credit tells the server that the worker can take one more unit. creditTimes holds the send times of the credits
	// that no lease has answered yet, oldest first.
	creditTimes []time.Time
	// pendingCredits is the number of credits to send with the next write.
	pendingCredits int
	// pendingDeliveries holds the deliveries to send with the next request.
	pendingDeliveries [][]byte
	// deliveredAt has the delivery time of each unit that waits for its verdict.
	deliveredAt map[string]time.Time
}

// bufferedConn buffers writes until the next read, so that all replies to a batch of messages take one system call.
type bufferedConn struct {
	net.Conn
	// beforeRead is called before each read.
	beforeRead func()

	mu  sync.Mutex
	buf []byte
}

func (c *bufferedConn) Read(b []byte) (int, error) {
	if c.beforeRead != nil {
		c.beforeRead()
	}
	return c.Conn.Read(b)
}

func (c *bufferedConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.buf = append(c.buf, b...)
	return len(b), nil
}

func (c *bufferedConn) flush() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.buf) == 0 {
		return nil
	}
	_, err := c.Conn.Write(c.buf)
	c.buf = c.buf[:0]
	return err
}

// connect opens the WebSocket, sends Hello and waits for Welcome.
func (w *worker) connect(ctx context.Context, server string, slots int) error {
	// Dial through a bufferedConn. TLS is added here too, so the dialer must not add its own.
	dialer := websocket.Dialer{
		Subprotocols:     []string{gpuworker.Subprotocol},
		HandshakeTimeout: StartTimeout,
		ReadBufferSize:   4 << 10,
		WriteBufferSize:  1 << 10,
		NetDialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, address)
			if err != nil {
				return nil, err
			}
			if w.load.tls != nil {
				conn = tls.Client(conn, w.load.tls) // below the buffer, as in a real worker
			}
			w.tcp = &bufferedConn{Conn: conn}
			w.tcp.beforeRead = func() { _ = w.tcp.flush() } // on error the read fails too
			return w.tcp, nil
		},
	}
	dialer.NetDialTLSContext = dialer.NetDialContext
	conn, resp, err := dialer.DialContext(ctx, "ws"+strings.TrimPrefix(server, "http")+"/v1/workers", w.load.header)
	if resp != nil {
		defer resp.Body.Close()
	}

	if err != nil {
		if resp != nil {
			err = fmt.Errorf("%w: %s", err, resp.Status)
		}
		return fmt.Errorf("worker %s: %w", w.name, err)
	}

	w.conn = conn
	hello := &wire.Hello{
		Name:       w.name,
		Instance:   strings.Repeat("0", 16) + w.name,
		Slots:      slots,
		Type:       "bench",
		Process:    w.name,
		Release:    leadersocket.Release,
		Generators: []wire.Generator{{Name: Generator.Name, Version: Generator.Version}},
	}
	if err := w.send(wire.Frame{Hello: hello}); err != nil {
		return err
	}

	f, err := w.read()
	if err == nil && f.Welcome == nil {
		err = errors.New("the server sent no welcome frame")
	}
	if err != nil {
		return fmt.Errorf("%s: %w", w.name, err)
	}

	w.maxInline = f.Welcome.MaxInline
	w.tcp.beforeRead = w.sendCreditsAndFlush
	return nil
}

// send writes a frame to the buffer. After the handshake, the caller holds the lock.
func (w *worker) send(f wire.Frame) error {
	return w.conn.WriteMessage(websocket.BinaryMessage, wire.Encode(f))
}

func (w *worker) read() (f wire.Frame, err error) {
	_, r, err := w.conn.NextReader()
	if err != nil {
		return f, err
	}

	b, err := io.ReadAll(r)
	if err != nil {
		return f, err
	}
	f, err = wire.Decode(b)
	if err != nil {
		return f, err
	}
	if f.Error != nil {
		return f, errors.New(f.Error.Problem)
	}
	return f, nil
}

// requestUnits requests units immediately, then sends the pending deliveries.
func (w *worker) requestUnits(units int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.pendingCredits += units
	w.sendCredits()
	for _, b := range w.pendingDeliveries {
		_ = w.conn.WriteMessage(websocket.BinaryMessage, b)
	}
	w.pendingDeliveries = nil
	_ = w.tcp.flush()
}

// sendCreditsAndFlush runs before each read. The reader reports connection errors.
func (w *worker) sendCreditsAndFlush() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sendCredits()
	_ = w.tcp.flush()
}

// sendCredits sends the pending credits. The caller holds the lock.
func (w *worker) sendCredits() {
	if w.pendingCredits > 0 {
		now := time.Now()
		for range w.pendingCredits {
			w.creditTimes = append(w.creditTimes, now)
		}
		_ = w.send(wire.Frame{Credit: &wire.Credit{Free: w.pendingCredits}})
		w.pendingCredits = 0
	}
}

// work reads until the connection ends.
func (w *worker) work(ctx context.Context) error {
	defer context.AfterFunc(ctx, func() { w.conn.Close() })()

	for {
		f, err := w.read()
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			return fmt.Errorf("%s: %w", w.name, err)
		case f.Lease != nil:
			w.handleLeases(ctx, f.Lease.Leases)
		case f.Committed != nil:
			w.handleResponses(f.Committed, &w.load.Stats.committed)
		case f.Again != nil: // the server lacks the unit's staged bytes
			w.handleResponses(f.Again, &w.load.Stats.lost)
		case f.Refused != nil:
			return fmt.Errorf("%s: refused: %s", w.name, f.Refused[0].Problem)
		case f.Later != nil:
			// An agent would deliver it again; here it counts as a failure.
			w.handleResponses(f.Later, &w.load.Stats.later)
		}
	}
}

// handleLeases generates and delivers the leased units.
func (w *worker) handleLeases(ctx context.Context, leases []wire.Lease) {
	now := time.Now()
	w.mu.Lock()
	for range leases {
		w.load.Stats.recordLease(now, now.Sub(w.creditTimes[0]))
		w.creditTimes = w.creditTimes[1:]
	}
	w.mu.Unlock()

	// A bundle is the archive of a unit's samples. Small ones travel inside one shared delivery. A large one is first
	// uploaded (staged) over HTTP, and then delivered alone.
	batch := w.delivery()
	for _, l := range leases {
		unit, err := sample.ParseUnit(l.Unit)
		if err != nil {
			w.load.fail(err)
			return
		}
		if w.load.onLease != nil {
			w.load.onLease(unit)
		}

		samples, bundle := w.load.generate(unit)
		if len(bundle) <= w.maxInline {
			if len(batch.samples)+len(samples) > sample.MaxUnit {
				batch.sendOrQueue()
			}
			batch.add(l.Unit, samples, bundle)
			continue
		}

		w.load.running.Go(func() { w.stageAndDeliver(ctx, l.Unit, unit, samples, bundle) })
	}
	batch.sendOrQueue()
}

// stageAndDeliver uploads a unit's bundle, and then delivers the unit alone.
func (w *worker) stageAndDeliver(ctx context.Context, id string, unit loop.Unit, samples []loop.Staged, bundle []byte) {
	if err := w.load.stage(ctx, w.name, unit, bundle); err != nil {
		if ctx.Err() == nil {
			w.load.fail(err)
		}
		return
	}
	single := w.delivery()
	single.add(id, samples, nil)
	single.sendOrQueue()
	_ = w.tcp.flush()
}

// deliveryBatch is a batch of units in one delivery.
type deliveryBatch struct {
	worker  *worker
	units   []wire.FinishedUnit
	samples []loop.Staged
}

func (w *worker) delivery() *deliveryBatch { return &deliveryBatch{worker: w} }

// add adds a unit, with its bundle unless that is staged.
func (batch *deliveryBatch) add(unitID string, samples []loop.Staged, bundle []byte) {
	batch.units = append(batch.units, wire.FinishedUnit{Unit: unitID, Millis: 1, Bundle: bundle})
	batch.samples = append(batch.samples, samples...)
}

// sendOrQueue empties the batch. In a closed loop it sends the delivery; otherwise that waits for requestUnits.
func (batch *deliveryBatch) sendOrQueue() {
	if len(batch.units) == 0 {
		return
	}

	w := batch.worker
	rows, err := wire.EncodeRows(batch.samples)
	if err != nil {
		w.load.fail(err)
		return
	}

	message := wire.Encode(wire.Frame{Delivery: &wire.Delivery{
		Worker:    w.name,
		Generator: wire.Generator{Name: Generator.Name, Version: Generator.Version},
		Rows:      rows,
		Units:     batch.units,
	}})

	w.mu.Lock()
	defer w.mu.Unlock()

	now := time.Now()
	for i := range batch.units {
		w.deliveredAt[batch.units[i].Unit] = now
	}

	if w.load.closedLoop {
		_ = w.conn.WriteMessage(websocket.BinaryMessage, message) // the reader reports connection errors
	} else {
		w.pendingDeliveries = append(w.pendingDeliveries, message)
	}
	batch.units = nil
	batch.samples = nil
}

// handleResponses adds the responses to deliveries to *count and, in a closed loop, requests as many new units.
func (w *worker) handleResponses(responses []wire.UnitStatus, count *uint64) {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()

	for i := range responses {
		deliveredAt, ok := w.deliveredAt[responses[i].Unit]
		if !ok {
			continue
		}
		delete(w.deliveredAt, responses[i].Unit)
		w.load.Stats.recordResponse(count, now, now.Sub(deliveredAt))
		if w.load.closedLoop {
			w.pendingCredits++ // sent before the next read
		}
	}
}

// generate returns the rows of a unit's samples and, if c.sendBytes is set, their bundle.
func (c *LoadGenerator) generate(u loop.Unit) (samples []loop.Staged, bundle []byte) {
	content := make([]byte, c.payload)
	for i := range u.Count {
		s := loop.Staged{Index: u.First + uint64(i), Offset: int64(len(bundle))}
		// Without bytes, the index serves as a digest. With bytes, the sample's key makes each content distinct.
		binary.BigEndian.PutUint64(s.Digest[:], s.Index)
		if c.sendBytes {
			copy(content, u.Name(i).Key())
			var err error
			bundle, s.Digest, err = sample.AppendSample(bundle, u.Name(i).Key(),
				[]loop.Member{{Ext: "bin", Bytes: content}})
			if err != nil {
				panic(err) // the key and the member are always valid
			}
			s.Length = int64(len(bundle)) - s.Offset
		} else {
			s.Offset = int64(i * c.payload)
			s.Length = int64(c.payload)
		}
		samples = append(samples, s)
	}

	if c.sendBytes {
		bundle = sample.AppendEnd(bundle)
	}
	return samples, bundle
}

// stage uploads a bundle that is too large to be sent inline.
func (c *LoadGenerator) stage(ctx context.Context, worker string, u loop.Unit, bundle []byte) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodPut,
		c.server+"/v1/staging/"+worker+"/"+u.ID()+"/"+loop.Bundle, bytes.NewReader(bundle))
	if err != nil {
		return err
	}

	maps.Copy(r.Header, c.header)
	resp, err := c.client.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()

	text, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("stage: %s: %s", resp.Status, text)
	}
	return err
}
