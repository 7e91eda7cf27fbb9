package flight

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"hone/loop"
	"hone/tests/await"
)

// numbers is a fake database with one column. The query "endless" returns rows for as long as the client reads, and
// "broken" fails after the first rows. The tests in tests/integration use the real database.
type numbers struct {
	// ended has how each query ended.
	ended chan error
}

// answers has the Arrow streams of further queries.
var answers sync.Map

var columns = arrow.NewSchema([]arrow.Field{{Name: "n", Type: arrow.PrimitiveTypes.Int64}}, nil)

func (numbers) Shapes(_ context.Context, queries []string) (all, parameters []*arrow.Schema, err error) {
	for range queries {
		all, parameters = append(all, columns), append(parameters, columns)
	}
	return all, parameters, nil
}

func (n numbers) Records(ctx context.Context, query string, parameters []byte, to io.Writer) (err error) {
	defer func() { n.ended <- err }()

	if query == "wrong" {
		return &loop.Error{Field: "query", Problem: "it is wrong"}
	}
	if stream, ok := answers.Load(query); ok {
		parameters = stream.([]byte)
	}
	if parameters != nil {
		_, err := to.Write(parameters)
		return err
	}

	b := array.NewRecordBuilder(memory.DefaultAllocator, columns)
	defer b.Release()

	b.Field(0).(*array.Int64Builder).AppendValues(make([]int64, 10_000), nil)
	batch := b.NewRecordBatch()
	defer batch.Release()

	out := ipc.NewWriter(to, ipc.WithSchema(columns))
	for rows := 0; ctx.Err() == nil; rows++ {
		if err := out.Write(batch); err != nil {
			return err
		}
		if query == "broken" && rows == 3 {
			return &loop.Error{Field: "query", Problem: "it broke off"}
		}
	}
	return ctx.Err()
}

func serve(t *testing.T, idle time.Duration) (*flightsql.Client, numbers) {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	n := numbers{make(chan error, 10)}
	ctx, stop := context.WithCancel(context.Background())
	stopped := make(chan error, 1)
	go func() { stopped <- Serve(ctx, listener, Options{Queries: n, Catalog: "hone", Patience: idle}) }()
	client, err := flightsql.NewClient(listener.Addr().String(), nil, nil, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() {
		_ = client.Close()
		stop()
		if err := <-stopped; !errors.Is(err, context.Canceled) {
			t.Errorf("the server ended with %v", err)
		}
	})
	return client, n
}

func read(t *testing.T, c *flightsql.Client, from *flight.FlightInfo) (rows int64, err error) {
	t.Helper()
	r, err := c.DoGet(t.Context(), from.Endpoint[0].Ticket)
	if err != nil {
		return 0, err
	}
	defer r.Release()
	for r.Next() {
		rows += r.RecordBatch().NumRows()
	}
	return rows, r.Err()
}

// A client that stops reading loses its query, which other queries are waiting for, and gets an error.
func TestClientThatStopsReading(t *testing.T) {
	t.Parallel()
	c, n := serve(t, 20*time.Millisecond)
	from, err := c.Execute(t.Context(), "endless")
	if err != nil {
		t.Fatal(err)
	}

	r, err := c.DoGet(t.Context(), from.Endpoint[0].Ticket)
	if err != nil || !r.Next() {
		t.Fatal(err)
	}
	defer r.Release()

	if err := await.Receive(t, n.ended); err == nil {
		t.Error("the query was told nothing")
	}

	for r.Next() {
	}
	if err := r.Err(); status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), "the client read no results") {
		t.Errorf("an answer that is not whole ends with %v", err)
	}
}

func TestClientThatLeaves(t *testing.T) {
	t.Parallel()
	c, n := serve(t, time.Hour)
	from, err := c.Execute(t.Context(), "endless")
	if err != nil {
		t.Fatal(err)
	}

	ctx, leave := context.WithCancel(t.Context())
	r, err := c.DoGet(ctx, from.Endpoint[0].Ticket)
	if err != nil || !r.Next() {
		t.Fatal(err)
	}
	leave()
	await.Receive(t, n.ended)
	r.Release()
}

func TestWhatIsWrong(t *testing.T) {
	t.Parallel()
	c, _ := serve(t, time.Hour)
	for query, want := range map[string]string{"wrong": "query: it is wrong", "broken": "query: it broke off"} {
		from, err := c.Execute(t.Context(), query)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := read(t, c, from); status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", query, err)
		}
	}

	if _, err := c.ExecuteUpdate(t.Context(), "insert"); !strings.Contains(fmt.Sprint(err), "nothing can be written") {
		t.Errorf("an update: %v", err)
	}
	if _, err := c.GetCatalogs(t.Context()); err != nil {
		t.Error(err)
	}
	if _, err := fromHandle([]byte("x")); status.Code(err) != codes.InvalidArgument {
		t.Errorf("a strange handle: %v", err)
	}
}

// A prepared statement is its own handle, values included: the server that answers need not be the one that prepared it.
func TestPreparedElsewhere(t *testing.T) {
	t.Parallel()
	here, _ := serve(t, time.Hour)
	there, _ := serve(t, time.Hour)
	p, err := here.Prepare(t.Context(), "select ?")
	if err != nil {
		t.Fatal(err)
	}

	row, _, err := array.RecordFromJSON(memory.DefaultAllocator, p.ParameterSchema(), strings.NewReader(`[{"n": 7}]`))
	if err != nil {
		t.Fatal(err)
	}

	p.SetParameters(row)
	from, err := p.Execute(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if rows, err := read(t, there, from); err != nil || rows != 1 {
		t.Errorf("%d rows, %v", rows, err)
	}
	if err := p.Close(t.Context()); err != nil {
		t.Error(err)
	}
}
