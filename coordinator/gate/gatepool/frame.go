package gatepool

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/gorilla/websocket"

	"hone/coordinator/gate"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

const (
	// Path is the route of the gate machines' websocket.
	Path = "/v1/gate-machines"
	// Subprotocol changes when a frame changes in a way that the other end cannot ignore.
	Subprotocol = "hone.gates.v1"
	// maxFrame bounds a frame: a definition, and a batch of inline bundles.
	maxFrame = 512 << 20
	// heartbeatInterval is the interval of heartbeats, and silenceLimit how long a peer may be silent or not read. The
	// limit is short, because other machines' batches may wait for a silent machine's second opinion.
	heartbeatInterval = time.Second
	silenceLimit      = 5 * time.Second
)

// frame is one message. At most one field is set; an empty frame is a heartbeat.
type frame struct {
	// Cluster is the leader's first frame, and Hello the machine's.
	Cluster string `cbor:"1,keyasint,omitempty"`
	Hello   *hello `cbor:"2,keyasint,omitempty"`
	// Refusal answers a hello that the leader does not accept now.
	Refusal  string    `cbor:"3,keyasint,omitempty"`
	Request  *request  `cbor:"4,keyasint,omitempty"`
	Response *response `cbor:"5,keyasint,omitempty"`
	// Cancel is the ID of a request whose response is no longer needed.
	Cancel uint64 `cbor:"6,keyasint,omitempty"`
	// Drain asks the leader to send no more batches, and to close the connection after the last response.
	Drain bool `cbor:"7,keyasint,omitempty"`
	// Notice tells the machine's operator why it gets no batches.
	Notice string `cbor:"8,keyasint,omitempty"`
}

// hello describes a machine.
type hello struct {
	Name string
	// Process tells one process of that name from the next.
	Process string
	Build   string
	Slots   int
	Gates   map[string]gate.Declaration
	// Release is the machine's [hone/api/leadersocket.Release].
	Release int
}

// request asks a machine to judge deliveries, unless Recheck or Repack is set.
type request struct {
	ID    uint64 // repeated in the response
	Epoch uint64 // the lake's epoch, under which packs are written
	Gates []string
	// Rounds are the definitions of the deliveries' rounds, as JSON.
	Rounds     [][]byte
	Deliveries []wireDelivery
	// Recheck asks for a second opinion on some samples, without packs.
	Recheck bool
	// Repack asks to write the accepted samples of judged deliveries into new packs, under Epoch.
	Repack bool
	// CompactPacks allows the compact forms of packs.
	CompactPacks bool
}

// wireDelivery is a delivery with the fields that its own encoding omits.
type wireDelivery struct {
	Delivery loop.Delivery
	Bytes    []byte
	Priority int
	// Offsets are the samples to recheck, and Judged the result to repack.
	Offsets []int
	Judged  *result
}

func toWire(d *loop.Delivery) wireDelivery {
	return wireDelivery{Delivery: *d, Bytes: d.Bytes, Priority: d.Priority}
}

func (w *wireDelivery) delivery() loop.Delivery {
	d := w.Delivery
	d.Bytes = w.Bytes
	d.Priority = w.Priority
	return d
}

// response has one result per delivery, or the verdicts of a recheck, or the error of the whole request.
type response struct {
	ID       uint64
	Results  []result
	Verdicts []loop.Verdict
	Error    string
}

// result is a loop.Judged without its delivery, which the leader has, and with an error that can be encoded.
type result struct {
	Judged loop.Judged
	// Error is the error's text. The other fields give its kind: Gone is loop.ErrStagingGone, Loading is
	// loop.ErrGateLoading, and Refusal is a validation error that blames the worker.
	Error         string
	Gone, Loading bool
	Refusal       *loop.Error
}

// resultOf converts a delivery's result into its wire form.
func resultOf(j *loop.Judged) result {
	r := result{Judged: *j}
	r.Judged.Delivery = loop.Delivery{}
	r.Judged.Err = nil

	err := j.Err
	if err == nil {
		return r
	}

	r.Error = err.Error()
	r.Gone = errors.Is(err, loop.ErrStagingGone)
	r.Loading = errors.Is(err, loop.ErrGateLoading)

	// The lake's errors can be a *loop.Error too, but do not blame the worker.
	fromLake := errors.Is(err, loop.ErrUnavailable) || errors.Is(err, loop.ErrNotFound) ||
		errors.Is(err, loop.ErrConflict)
	if !fromLake {
		r.Refusal, _ = invalid.As(err)
	}
	return r
}

// judged is the inverse of resultOf, for a result from the named machine.
func (r *result) judged(d *loop.Delivery, machine string) loop.Judged {
	j := loop.Judged{Delivery: *d}
	switch {
	case r.Gone:
		j.Err = fmt.Errorf("gate machine %s: %w", machine, loop.ErrStagingGone)
	case r.Loading:
		j.Err = fmt.Errorf("a gate of gate machine %s: %w", machine, loop.ErrGateLoading)
	case r.Refusal != nil:
		j.Err = fmt.Errorf("gate machine %s: %w", machine, r.Refusal)
	case r.Error != "":
		j.Err = fmt.Errorf("gate machine %s: %s", machine, r.Error)
	default:
		j = r.Judged
		j.Delivery = *d
		j.Err = nil
	}

	// Usage counts even if the delivery failed.
	j.Usage = r.Judged.Usage
	if j.Usage.Validate() != nil {
		j.Usage = nil
	}
	return j
}

// decMode accepts invalid UTF-8, which a program's error message may contain.
var decMode, _ = cbor.DecOptions{UTF8: cbor.UTF8DecodeInvalid}.DecMode() // the options are constant and valid

// socket sends and receives frames. Any goroutine may send, and one may receive.
type socket struct {
	conn *websocket.Conn
	// onRead, if set, is called whenever bytes arrive.
	onRead func()
	sendMu sync.Mutex
}

// send writes a frame. If that fails, it closes the connection, which ends receive.
func (s *socket) send(f *frame) error {
	b, err := cbor.Marshal(f)
	if err != nil {
		return fmt.Errorf("encode a frame: %w", err)
	}

	s.sendMu.Lock()
	defer s.sendMu.Unlock()

	w, err := s.conn.NextWriter(websocket.BinaryMessage)

	// The deadline applies to each chunk, so that a large frame may take long on a slow link.
	for ; err == nil && len(b) > 0; b = b[min(len(b), writeChunk):] {
		err = s.conn.SetWriteDeadline(time.Now().Add(silenceLimit))
		if err == nil {
			_, err = w.Write(lists.Head(b, writeChunk))
		}
	}

	if err == nil {
		err = w.Close()
	}
	if err != nil {
		s.close()
	}
	return err
}

// writeChunk is the number of bytes that must be written within silenceLimit.
const writeChunk = 256 << 10

// receive returns the next frame that is not a heartbeat.
func (s *socket) receive() (*frame, error) {
	s.conn.SetReadLimit(maxFrame)
	for {
		if err := s.conn.SetReadDeadline(time.Now().Add(silenceLimit)); err != nil {
			return nil, err
		}

		_, r, err := s.conn.NextReader()
		if err != nil {
			return nil, err
		}
		b, err := io.ReadAll(progressReader{r, s})
		if err != nil {
			return nil, err
		}

		var f frame
		if err := decMode.Unmarshal(b, &f); err != nil {
			return nil, fmt.Errorf("decode a frame: %w", err)
		}
		if f != (frame{}) {
			return &f, nil
		}
	}
}

// progressReader extends the read deadline while a frame arrives.
type progressReader struct {
	r io.Reader
	s *socket
}

func (p progressReader) Read(b []byte) (int, error) {
	if p.s.onRead != nil {
		p.s.onRead()
	}
	if err := p.s.conn.SetReadDeadline(time.Now().Add(silenceLimit)); err != nil {
		return 0, err
	}
	return p.r.Read(b)
}

// sendHeartbeats calls onTick and sends a heartbeat at every interval, until done is closed or the connection fails.
func (s *socket) sendHeartbeats(done <-chan struct{}, onTick func()) {
	ticker := time.NewTicker(heartbeatInterval)
	defer ticker.Stop()

	for {
		select {
		case <-ticker.C:
			onTick()
			if s.send(&frame{}) != nil {
				return
			}
		case <-done:
			return
		}
	}
}

func (s *socket) close() { _ = s.conn.Close() } // it may be closed already
