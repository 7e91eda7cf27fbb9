package gpuworker

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"hone/api/leadersocket"
	"hone/gpuworker/wire"
	"hone/loop"
	"hone/tests/await"
	"hone/tests/long"
)

// raw is a client without manners.
type raw struct {
	t    *testing.T
	conn *websocket.Conn
}

func dial(t *testing.T, s *server) *raw {
	t.Helper()
	d := websocket.Dialer{Subprotocols: []string{Subprotocol}}
	conn, response, err := d.Dial("ws://"+s.addr+"/v1/workers", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	t.Cleanup(func() { _ = conn.Close() })
	return &raw{t, conn}
}

func (r *raw) bytes(b []byte) {
	r.t.Helper()
	if err := r.conn.WriteMessage(websocket.BinaryMessage, b); err != nil {
		r.t.Fatal(err)
	}
}

func (r *raw) say(frames ...wire.Frame) {
	r.t.Helper()
	for _, f := range frames {
		r.bytes(wire.Encode(f))
	}
}

func (r *raw) hear() (wire.Frame, error) {
	if err := r.conn.SetReadDeadline(time.Now().Add(5 * time.Minute)); err != nil {
		return wire.Frame{}, err
	}
	_, b, err := r.conn.ReadMessage()
	if err != nil {
		return wire.Frame{}, err
	}
	return wire.Decode(b)
}

// want reads until a frame is of the wanted kind.
func (r *raw) want(what string, is func(wire.Frame) bool) wire.Frame {
	r.t.Helper()
	for {
		f, err := r.hear()
		if err != nil {
			r.t.Fatalf("waiting for %s: %v", what, err)
		}
		if is(f) {
			return f
		}
	}
}

// wantRefusal reads up to the error frame, which says what, and the end.
func (r *raw) wantRefusal(what string, final bool) {
	r.t.Helper()
	f := r.want("a refusal", func(f wire.Frame) bool { return f.Error != nil })
	if !strings.Contains(f.Error.Error(), what) || f.Error.Final != final {
		r.t.Errorf("refused with %q (final %v), want %q (final %v)", f.Error, f.Error.Final, what, final)
	}
	if f, err := r.hear(); err == nil {
		r.t.Errorf("after the refusal came %+v", f)
	}
}

func helloOf(name string, holds ...loop.Unit) wire.Frame {
	h := &wire.Hello{Name: name, Process: "p", Release: leadersocket.Release, Instance: "instance-of-worker-" + name, Slots: 2, Generators: []wire.Generator{{Name: "echo", Version: "1", Batch: 32, Memory: 9000}},
		Throughput: loop.Paces{{Generator: "echo", Settings: loop.Settings{"fidelity": "draft"}, Samples: 50, Millis: 1200, Loading: 9000}}}
	for _, u := range holds {
		h.Announced = append(h.Announced, u.ID())
	}
	return wire.Frame{Hello: h}
}

func welcome(f wire.Frame) bool { return f.Welcome != nil }

// delivered is a delivery of units with rows that are in order.
func delivered(worker string, units ...loop.Unit) wire.Frame {
	d := &wire.Delivery{Worker: worker, Generator: wire.Generator{Name: "echo", Version: "1"}}
	var rows []loop.Staged
	for _, u := range units {
		d.Units = append(d.Units, wire.FinishedUnit{Unit: u.ID(), Millis: 7})
		for i := range u.Count {
			rows = append(rows, loop.Staged{Index: u.First + uint64(i), Offset: int64(i) * 1024, Length: 1024})
		}
	}

	var err error
	if d.Rows, err = wire.EncodeRows(rows); err != nil {
		panic(err)
	}
	return wire.Frame{Delivery: d}
}

// A worker that violates the protocol is told so and disconnected. A healthy worker beside it still has its units
// committed.
func TestBadWorkersAreToldAndCutOff(t *testing.T) {
	long.Medium(t)
	u := units(24, 2)
	other := u[12]
	cases := map[string]struct {
		do    func(*raw)
		want  string
		final bool
	}{
		"garbage":         {func(r *raw) { r.bytes([]byte("GET / HTTP/1.1\r\n\r\n")) }, "not a frame", true},
		"nothing":         {func(r *raw) { r.bytes(nil) }, "not a frame", true},
		"another version": {func(r *raw) { r.bytes([]byte{0xa2, 0, 1, 2, 0xa0}) }, "this end speaks version 2", true},
		"another's unit":  {func(r *raw) { r.bytes([]byte{0xa2, 0, 1, 3, 0x61, 'x'}) }, "this end speaks version 2", true},
		"two kinds":       {func(r *raw) { r.say(wire.Frame{Drain: new(struct{}), Credit: &wire.Credit{Free: 1}}) }, "2 known kinds", true},
		"no hello":        {func(r *raw) { r.say(wire.Frame{Credit: &wire.Credit{Free: 1}}) }, "the first frame is not a hello", true},
		"oversized hello": {func(r *raw) { r.bytes(make([]byte, wire.MaxHello+1)) }, "a frame of more than 1048576 bytes", true},
		"bad name":        {func(r *raw) { r.say(helloOf("../etc")) }, "is not a worker's name", true},
		"bad hold":        {func(r *raw) { r.say(helloOf("bad", loop.Unit{Campaign: "c"})) }, "is not a unit", true},
		"too many slots":  {func(r *raw) { f := helloOf("bad"); f.Hello.Slots = 10000; r.say(f) }, "10000 slots; 1 to 1024 are allowed", true},
		"bad pace":        {func(r *raw) { f := helloOf("bad"); f.Hello.Throughput[0].Millis = -1; r.say(f) }, "50 samples in -1 ms", true},
		"too many paces":  {func(r *raw) { f := helloOf("bad"); f.Hello.Throughput = make(loop.Paces, 65); r.say(f) }, "65 of them; at most 64", true},
		"no slots":        {func(r *raw) { f := helloOf("bad"); f.Hello.Slots = 0; r.say(f) }, "0 slots", true},
		"no generator":    {func(r *raw) { f := helloOf("bad"); f.Hello.Generators = nil; r.say(f) }, "0 generators", true},
		"two hellos":      {func(r *raw) { r.say(helloOf("bad"), helloOf("bad")) }, "a frame that a worker does not send", false},
		"a large bundle": {func(r *raw) {
			f := delivered("bad", u[0])
			f.Delivery.Units[0].Bundle = make([]byte, 1)
			r.say(helloOf("bad"), f)
		}, "at most 0 come in a delivery", false},
		"a hub's frame":      {func(r *raw) { r.say(helloOf("bad"), wire.Frame{Lease: &wire.Leases{}}) }, "a frame that a worker does not send", false},
		"garbage later":      {func(r *raw) { r.say(helloOf("bad")); r.bytes([]byte{0xff}) }, "not a frame", false},
		"oversized frame":    {func(r *raw) { r.say(helloOf("bad")); r.bytes(make([]byte, wire.MaxFrame+1)) }, "a frame of more than 8388608 bytes", false},
		"endless credit":     {func(r *raw) { r.say(helloOf("bad"), wire.Frame{Credit: &wire.Credit{Free: 1 << 40}}) }, "at most 20 together", false},
		"negative credit":    {func(r *raw) { r.say(helloOf("bad"), wire.Frame{Credit: &wire.Credit{Free: -1}}) }, "1 or more", false},
		"another's area":     {func(r *raw) { r.say(helloOf("bad"), delivered("good", other)) }, `a delivery of "good" from "bad"`, false},
		"another's lease":    {func(r *raw) { r.say(helloOf("bad"), wire.Frame{Failed: &wire.UnitStatus{Unit: other.ID()}}) }, "is not with this worker", false},
		"nothing made":       {func(r *raw) { f := delivered("bad", other); f.Delivery.Units = nil; r.say(helloOf("bad"), f) }, "0 units of 0 samples", false},
		"too much at a time": {func(r *raw) { r.say(helloOf("bad"), delivered("bad", units(171, 3)...)) }, "171 units of 513 samples", false},
		"a unit that is none": {func(r *raw) {
			f := delivered("bad", other)
			f.Delivery.Units[0].Unit = "c.1-t0-0-0-0"
			r.say(helloOf("bad"), f)
		}, "is not a unit", false},
		"rows of another unit": {func(r *raw) {
			f := delivered("bad", other)
			f.Delivery.Units[0].Unit = u[13].ID()
			r.say(helloOf("bad"), f)
		}, "the unit's next index is", false},
		"rows that are none":  {func(r *raw) { f := delivered("bad", other); f.Delivery.Rows = []byte("x"); r.say(helloOf("bad"), f) }, "rows: not readable", false},
		"time that runs back": {func(r *raw) { f := delivered("bad", other); f.Delivery.Units[0].Millis = -1; r.say(helloOf("bad"), f) }, "is not a time", false},
	}

	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDesk(u...)
			s := serve(t, d, "127.0.0.1:0", nil)
			good := work(t, s.url(), func(o *AgentOptions) { o.Name = "good" })
			r := dial(t, s)
			c.do(r)
			r.wantRefusal(c.want, c.final)
			d.wait(t, "all committed", func() bool { return len(d.committed) == 48 })
			if err := good.stop(); err != nil {
				t.Fatal(err)
			}

			d.wantCommitted(t, u)
			d.wait(t, "both gone", func() bool { return len(d.sessions) == 0 })
		})
	}

	t.Run("text", func(t *testing.T) {
		s := serve(t, newDesk(), "127.0.0.1:0", nil)
		r := dial(t, s)
		if err := r.conn.WriteMessage(websocket.TextMessage, []byte("{}")); err != nil {
			t.Fatal(err)
		}
		r.wantRefusal("a text frame", true)
	})

	t.Run("a frame beyond all measure", func(t *testing.T) {
		s := serve(t, newDesk(), "127.0.0.1:0", nil)
		r := dial(t, s)
		r.say(helloOf("bad"))
		r.want("a welcome", welcome)
		w, err := r.conn.NextWriter(websocket.BinaryMessage)
		for err == nil { // until the hub hangs up
			_, err = w.Write(make([]byte, 1<<20))
		}
	})
}

// I5: whose lease it was is not asked: Apply judges by name.
func TestDeliveryWithoutALease(t *testing.T) {
	u := units(1, 3)[0]
	d := newDesk()
	d.verdict = func(n int, v loop.Delivery) (loop.Standing, error, bool) {
		if v.Worker != "w" || v.Unit != u || v.Millis != 7 || len(v.Samples) != 3 || v.Samples[2].Offset != 2048 || v.Generator.Name != "echo" {
			return loop.Standing{}, fmt.Errorf("got %+v", v), true
		}
		return loop.Standing{Fresh: 1, Duplicate: n - 1, Rejected: 1}, nil, true
	}

	s := serve(t, d, "127.0.0.1:0", nil)
	r := dial(t, s)
	r.say(helloOf("w"), delivered("w", u))
	r.want("a welcome", welcome)
	r.want("staged", func(f wire.Frame) bool { return f.Staged != nil && f.Staged[0].Unit == u.ID() })
	f := r.want("committed", func(f wire.Frame) bool { return f.Committed != nil })
	if *f.Committed[0].Counts != (wire.SampleCounts{Fresh: 1, Rejected: 1}) {
		t.Errorf("standing %+v", f.Committed[0].Counts)
	}

	r.say(delivered("w", u)) // and again
	f = r.want("committed", func(f wire.Frame) bool { return f.Committed != nil })
	if f.Committed[0].Counts.Duplicate != 1 {
		t.Errorf("standing %+v", f.Committed[0].Counts)
	}
}

// Units that were finished together are delivered together; each has its own answer.
func TestDeliveryOfSeveral(t *testing.T) {
	u := units(4, 3)
	d := newDesk()
	d.verdict = func(n int, v loop.Delivery) (loop.Standing, error, bool) {
		if v.Unit != u[n-1] || len(v.Samples) != 3 || v.Samples[0].Index != v.Unit.First {
			return loop.Standing{}, fmt.Errorf("delivery %d is %+v", n, v), true
		}
		return loop.Standing{Fresh: n, Again: n == 2}, map[int]error{3: &loop.Error{Problem: "no"}, 4: loop.ErrUnavailable}[n], true
	}

	s := serve(t, d, "127.0.0.1:0", nil)
	r := dial(t, s)
	r.say(helloOf("w"), delivered("w", u...))
	if f := r.want("staged", func(f wire.Frame) bool { return f.Staged != nil }); len(f.Staged) != 4 {
		t.Errorf("staged: %+v", f.Staged)
	}

	for i, of := range []func(wire.Frame) []wire.UnitStatus{
		func(f wire.Frame) []wire.UnitStatus { return f.Committed }, func(f wire.Frame) []wire.UnitStatus { return f.Again },
		func(f wire.Frame) []wire.UnitStatus { return f.Refused }, func(f wire.Frame) []wire.UnitStatus { return f.Later },
	} {
		if a := of(r.want("an answer", func(f wire.Frame) bool { return of(f) != nil })); len(a) != 1 || a[0].Unit != u[i].ID() {
			t.Errorf("answer %d: %+v", i, a)
		}
	}
}

// A worker that reconnects with thousands of small units is not treated as a slow reader, although their only response
// so far is staged.
func TestDeliveriesWithoutAVerdict(t *testing.T) {
	long.Medium(t)
	u := units(maxQueued+100, 1)
	d, judged := newDesk(), make(chan struct{})
	d.verdict = func(int, loop.Delivery) (loop.Standing, error, bool) {
		<-judged
		return loop.Standing{Fresh: 1}, nil, true
	}
	r := dial(t, serve(t, d, "127.0.0.1:0", nil))
	r.say(helloOf("w"))
	for _, one := range u {
		r.say(delivered("w", one))
	}

	for staged := 0; staged < len(u); {
		staged += len(r.want("staged", func(f wire.Frame) bool { return f.Staged != nil }).Staged)
	}
	close(judged)
	for committed := 0; committed < len(u); {
		committed += len(r.want("committed", func(f wire.Frame) bool { return f.Committed != nil }).Committed)
	}
}

// A session from the same directory takes over immediately, before the old connection is known to be dead; one from
// another directory does not. The worker's units are not leased to waiting workers meanwhile.
func TestOneWorkerOfAName(t *testing.T) {
	long.Medium(t)
	held := units(1, 3)[0]
	d := newDesk(held)
	s := serve(t, d, "127.0.0.1:0", nil)
	old := dial(t, s)
	old.say(helloOf("w"), wire.Frame{Credit: &wire.Credit{Free: 1}})
	old.want("a lease", func(f wire.Frame) bool { return f.Lease != nil })
	other := dial(t, s)
	other.say(helloOf("x"), wire.Frame{Credit: &wire.Credit{Free: 1}})
	other.want("a welcome", welcome)
	d.wait(t, "the other one to wait", func() bool { return d.sessions["2"] != nil && d.sessions["2"].free == 1 })

	impostor := helloOf("w")
	impostor.Hello.Instance = "another-instance"
	r := dial(t, s)
	r.say(impostor)
	r.wantRefusal("another worker of that name is connected", false)

	fresh := dial(t, s)
	fresh.say(helloOf("w", held))
	fresh.want("a welcome", welcome)
	if _, err := old.hear(); err == nil {
		t.Error("the old connection goes on")
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.joined != 3 || len(d.left) != 0 || len(d.sessions) != 2 {
		t.Errorf("joined %d, left %v", d.joined, d.left)
	}
	if len(d.holds[2]) != 1 || d.holds[2][0] != held || d.leased[held] != "3" {
		t.Errorf("announced %v, and %s is with session %s", d.holds[2], held.ID(), d.leased[held])
	}
}

// A worker that comes back and is not let in has left.
func TestComesBackInVain(t *testing.T) {
	long.Medium(t)
	d := newDesk(units(1, 3)...)
	s := serve(t, d, "127.0.0.1:0", nil)
	old := dial(t, s)
	old.say(helloOf("w"), wire.Frame{Credit: &wire.Credit{Free: 1}})
	old.want("a lease", func(f wire.Frame) bool { return f.Lease != nil })
	d.mu.Lock()
	d.join = func(loop.Worker) error { return loop.ErrUnavailable }
	d.mu.Unlock()

	for range 2 {
		fresh := dial(t, s)
		fresh.say(helloOf("w"))
		fresh.wantRefusal("unavailable", false)
	}

	d.mu.Lock()
	defer d.mu.Unlock()

	if len(d.left) != 1 || !errors.Is(d.left[0], errReplaced) || len(d.pending) != 1 {
		t.Errorf("left %v, %d units are open", d.left, len(d.pending))
	}
}

// A worker that does not read is disconnected, and blocks nothing.
func TestSlowReader(t *testing.T) {
	long.Large(t)
	t.Parallel()
	u := units(4, 2)
	d := newDesk(u...)
	d.definition.Space.Description = strings.Repeat("x", 64<<20)
	s := serve(t, d, "127.0.0.1:0", func(o *HubOptions) { o.WriteWithin = time.Second })
	r := dial(t, s)
	r.say(helloOf("slow"), wire.Frame{Credit: &wire.Credit{Free: 1}})
	d.wait(t, "the end of the slow one", func() bool { return len(d.left) == 1 })
	if len(d.pending) != 4 {
		t.Errorf("%d units are open, want all 4", len(d.pending))
	}

	d.mu.Lock()
	d.definition.Space.Description = strings.Repeat("y", 3<<20) // in pieces, but not too slow
	d.mu.Unlock()
	work(t, s.url(), nil)
	d.wait(t, "all committed", func() bool { return len(d.committed) == 8 })
}

// A peer that has gone silent is noticed, at both ends.
func TestSilence(t *testing.T) {
	long.Large(t)
	t.Parallel()
	d := newDesk()
	s := serve(t, d, "127.0.0.1:0", func(o *HubOptions) { o.PingEvery, o.PongWithin = 50*time.Millisecond, 3*time.Second })
	r := dial(t, s) // it never reads, so it never answers a ping
	r.say(helloOf("dead"))
	d.wait(t, "its end", func() bool { return len(d.left) == 1 })
	if !strings.Contains(d.left[0].Error(), "timeout") {
		t.Errorf("left for %v", d.left[0])
	}

	// One that answers stays, though it says nothing.
	live := work(t, s.url(), nil)
	d.wait(t, "a worker", func() bool { return d.joined == 2 })

	quiet := time.NewTimer(4 * time.Second)
	select {
	case <-quiet.C:
	case <-live.done:
		t.Fatal("the live worker has stopped")
	}

	d.mu.Lock()
	defer d.mu.Unlock()

	if len(d.left) != 1 {
		t.Errorf("a live worker was cut off: %v", d.left[1:])
	}
}

// A drained worker gets no more leases, though it has credits.
func TestDrainFrame(t *testing.T) {
	d := newDesk()
	s := serve(t, d, "127.0.0.1:0", nil)
	r := dial(t, s)
	r.say(helloOf("w"), wire.Frame{Credit: &wire.Credit{Free: 5}}, wire.Frame{Drain: new(struct{})})
	r.want("a welcome", welcome)

	// The answer to a delivery comes after the drain has been read.
	r.say(delivered("w", units(1, 1)[0]))
	r.want("an answer", func(f wire.Frame) bool { return f.Again != nil })
	d.mu.Lock()
	d.pending = units(3, 1)
	d.changed()
	d.mu.Unlock()

	r.say(delivered("w", units(9, 1)[8]))
	r.want("an answer", func(f wire.Frame) bool {
		if f.Lease != nil {
			t.Errorf("leased %v", f.Lease)
		}
		return f.Again != nil
	})
}

// A stopping hub accepts no more work, but does not abandon finished work: it says bye, waits for the verdict, and
// forwards it.
func TestStoppingHubFinishesVerdicts(t *testing.T) {
	long.Medium(t)
	u := units(3, 1)
	d := newDesk()
	began, finish := make(chan struct{}), make(chan struct{})
	d.verdict = func(int, loop.Delivery) (loop.Standing, error, bool) {
		close(began)
		<-finish
		return loop.Standing{Fresh: 1}, nil, true
	}

	s := serve(t, d, "127.0.0.1:0", func(o *HubOptions) { o.Grace = time.Minute })
	r := dial(t, s)
	r.say(helloOf("w"), wire.Frame{Credit: &wire.Credit{Free: 2}}, delivered("w", u[0]))
	await.Receive(t, began)
	stopped := make(chan struct{})
	go func() { s.stop(); close(stopped) }()
	r.want("bye", func(f wire.Frame) bool { return f.Bye != nil })
	r.say(delivered("w", u[1]))
	f := r.want("later", func(f wire.Frame) bool { return f.Later != nil })
	if f.Later[0].Unit != u[1].ID() {
		t.Errorf("later for %v", f.Later[0].Unit)
	}

	close(finish)
	r.want("committed", func(f wire.Frame) bool { return f.Committed != nil })
	await.Receive(t, stopped)
	if !errors.Is(d.left[0], ErrStopping) {
		t.Errorf("left for %v", d.left[0])
	}
}

// A dispatcher that fails ends the connection, which is tried again.
func TestNextFails(t *testing.T) {
	d := newDesk(loop.Unit{Campaign: "c", Round: 2, Count: 1}) // a round that has no definition
	s := serve(t, d, "127.0.0.1:0", nil)
	r := dial(t, s)
	r.say(helloOf("w"), wire.Frame{Credit: &wire.Credit{Free: 1}})
	r.wantRefusal(`campaign "c" has no round 2`, false)
}

func TestHandshake(t *testing.T) {
	d := newDesk()
	s := serve(t, d, "127.0.0.1:0", func(o *HubOptions) { o.MaxWorkers = 1 })
	try := func(header http.Header, protocols ...string) int {
		dialer := websocket.Dialer{Subprotocols: protocols}
		conn, response, err := dialer.Dial("ws://"+s.addr+"/v1/workers", header)
		if response != nil {
			defer response.Body.Close()
		}

		if err == nil {
			_ = conn.Close()
			d.mu.Lock()
			defer d.mu.Unlock()
			return http.StatusSwitchingProtocols
		}
		_, _ = io.Copy(io.Discard, response.Body)
		return response.StatusCode
	}

	for name, c := range map[string]struct {
		header    http.Header
		protocols []string
		want      int
	}{
		"no subprotocol":      {nil, nil, 400},
		"another subprotocol": {nil, []string{"hone.v2"}, 400},
		"foreign page":        {http.Header{"Origin": {"https://evil.example"}}, []string{Subprotocol}, 403},
		"page beside it":      {http.Header{"Origin": {"http://localhost:3000"}}, []string{Subprotocol}, 403},
		"null page":           {http.Header{"Origin": {"null"}}, []string{Subprotocol}, 403},
		"lookalike page":      {http.Header{"Origin": {"http://127.0.0.1.evil.example"}}, []string{Subprotocol}, 403},
	} {
		if got := try(c.header, c.protocols...); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}

	if got, err := http.Get(s.url() + "/v1/workers"); err != nil {
		t.Error(err)
	} else {
		defer got.Body.Close()
		if got.StatusCode != http.StatusBadRequest {
			t.Errorf("a plain GET: %s", got.Status)
		}
	}

	r := dial(t, s)
	r.say(helloOf("w"))
	r.want("a welcome", welcome)
	if got := try(nil, Subprotocol); got != http.StatusServiceUnavailable {
		t.Errorf("a worker too many: %d, want 503", got)
	}

	idle := NewHub(HubOptions{Dispatcher: d, Receiver: d})
	s.hub = idle // never run
	stopped := serve(t, d, "127.0.0.1:0", nil)
	stopped.stop()
	if stopped.hub.hasCapacity() {
		t.Error("a stopped hub lets workers in")
	}
	if idle.hasCapacity() {
		t.Error("a hub that does not run lets workers in")
	}
}

// C25.
func TestTheHubAdmitsOnlyWorkersOfThePreviousReleaseOrLater(t *testing.T) {
	s := serve(t, newDesk(), "127.0.0.1:0", nil)
	connect := func(name string, release int) *raw {
		hello := helloOf(name)
		hello.Hello.Release = release
		r := dial(t, s)
		r.say(hello)
		return r
	}

	connect("unnumbered", 0).wantRefusal("upgrade Hone on this machine", true)
	connect("old", leadersocket.Release-2).wantRefusal("upgrade Hone on this machine", true)
	connect("previous", leadersocket.Release-1).want("a welcome", welcome)
	connect("next", leadersocket.Release+1).want("a welcome", welcome)
}
