package analytics

import (
	"bytes"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"
	duckdb "github.com/duckdb/duckdb-go/v2"
	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/bench/measure"
	"hone/bench/testbed"
	"hone/internal/duck"
	"hone/internal/humanize"
)

// Command returns the command `analytics`.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "analytics",
		Usage: "measure ingest and query throughput, compared with in-process DuckDB",
		Description: "A dedicated server ingests outcomes over HTTP and responds once they are durable. DuckDB's appender writes the\n" +
			"same rows in this process, a transaction for each batch, on the same disk.",
		Flags: []cli.Flag{
			&cli.DurationFlag{Name: "each", Value: 3 * time.Second, Usage: "measure each figure for `TIME`"},
			&cli.IntFlag{
				Name:  "held",
				Value: 10_000_000,
				Usage: "store `ROWS` rows before the measurements that depend on table size",
			},
			&cli.StringFlag{Name: "hone", Usage: "measure this `BINARY`", DefaultText: "one built from this checkout"},
			&cli.BoolFlag{
				Name:  "secure",
				Usage: "instead compare a server with TLS and tokens with a plain one, in alternating runs",
			},
			&cli.StringFlag{Name: "to", Usage: "write the results into this Markdown `FILE`, too"},
			&cli.StringFlag{Name: "output", Aliases: []string{"o"}, Value: "table", Usage: "table or json"},
		},
		Action: func(ctx context.Context, cmd *cli.Command) (err error) {
			var measures []measure.Measure
			switch {
			case cmd.Duration("each") < time.Millisecond:
				return errors.New("--each must be at least 1ms")
			case cmd.Bool("secure") && cmd.IsSet("to"):
				return errors.New("--to writes the table of the comparison with DuckDB, which --secure does not run")
			case cmd.Bool("secure"):
				measures, err = measureSecureAnalytics(ctx, cmd.String("hone"), cmd.Duration("each"))
			default:
				measures, err = measureAnalytics(ctx, cmd.String("hone"), cmd.Duration("each"), cmd.Int("held"))
			}

			if to := cmd.String("to"); to != "" && err == nil {
				err = measure.WriteInto(to, "analytics", measures)
			}
			if cmd.String("output") == "json" {
				return errors.Join(err, measure.WriteLines(os.Stdout, measures))
			}
			measure.WriteTable(os.Stdout, measures)
			return err
		},
	}
}

// outcomeBatch returns consecutive rows, starting at first, as an Arrow stream.
func outcomeBatch(first, rows int) ([]byte, error) {
	fields := []arrow.Field{
		{Name: "example", Type: arrow.BinaryTypes.String},
		{Name: "correct", Type: arrow.FixedWidthTypes.Boolean},
		{Name: "loss", Type: arrow.PrimitiveTypes.Float64},
	}

	for f := range testbed.Factors {
		fields = append(fields, arrow.Field{Name: fmt.Sprint("f", f), Type: arrow.BinaryTypes.String})
	}

	schema := arrow.NewSchema(fields, nil)
	b := array.NewRecordBuilder(memory.DefaultAllocator, schema)
	defer b.Release()

	for i := first; i < first+rows; i++ {
		example, correct, loss := testbed.OutcomeRow(i)
		b.Field(0).(*array.StringBuilder).Append(example)
		b.Field(1).(*array.BooleanBuilder).Append(correct)
		b.Field(2).(*array.Float64Builder).Append(loss)
		for f := range testbed.Factors {
			b.Field(3 + f).(*array.StringBuilder).Append(testbed.Level(i, f))
		}
	}

	batch := b.NewRecordBatch()
	defer batch.Release()

	var out bytes.Buffer
	w := ipc.NewWriter(&out, ipc.WithSchema(schema))
	err := errors.Join(w.Write(batch), w.Close())
	return out.Bytes(), err
}

// analyticsBench is the server under test and the number of the next row to post.
type analyticsBench struct {
	*testbed.Server
	duration time.Duration
	nextRow  int
}

// measureAnalytics runs all measurements on one server. The baseline is DuckDB without Hone. Here and below,
// measure.OrQuick chooses its second, smaller argument in a quick run.
func measureAnalytics(
	ctx context.Context, binary string, duration time.Duration, storedRows int,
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
	server, err := testbed.StartServer(ctx, binary, filepath.Join(dir, "server"), false /* secure */)
	if err != nil {
		return nil, err
	}
	b := &analyticsBench{Server: server, duration: duration}

	defer func() {
		b.Stop()
		peak := measure.PeakMiB(b.Node.Process.ProcessState)
		all = append(all,
			measure.Measure{Name: "memory/server", Value: peak, Unit: "MiB"}.WithGoal(peak < 2048, "below 2048"))
	}()

	baselineDB, err := openPlain(ctx, filepath.Join(dir, "plain.duckdb"))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, baselineDB.close()) }()

	// Ingest throughput, by batch size. The size that has a goal comes first, because after small batches the server
	// merges their parts for a while, which would disturb that measure.
	for _, rows := range []int{10_000, 100, measure.OrQuick(100_000, 1000)} {
		measures, err := b.compareIngest(ctx, baselineDB, rows)
		if err != nil {
			return all, err
		}
		all = append(all, measures...)
	}

	for _, step := range []func(context.Context) ([]measure.Measure, error){
		b.smallPostMeasures,
		func(ctx context.Context) ([]measure.Measure, error) { return b.growthMeasures(ctx, storedRows) },
		func(ctx context.Context) ([]measure.Measure, error) { return b.streamMeasures(ctx, baselineDB) },
		b.roundMeasures,
	} {
		measures, err := step(ctx)
		if err != nil {
			return all, err
		}
		all = append(all, measures...)
	}
	return all, nil
}

// smallPostMeasures measures the latency of single-row posts.
func (b *analyticsBench) smallPostMeasures(ctx context.Context) ([]measure.Measure, error) {
	alone, withQueries, err := b.compareSmall(ctx)
	if err != nil {
		return nil, err
	}

	return []measure.Measure{
		measure.Measure{
			Name:  "small/p99",
			Value: alone,
			Unit:  "ms",
			Note:  "1,000 single-row posts a second; median of five runs",
		}.WithGoal(alone < 50, "below 50"),
		measure.Measure{
			Name:  "small/p99/analysts",
			Value: withQueries,
			Unit:  "ms",
			Note:  "the same during two long-running queries",
		}.Against(alone).WithGoal(withQueries < 1.2*alone, "below 1.2 times that without"),
	}, nil
}

// growthMeasures measures whether ingest gets more expensive as the tables grow.
func (b *analyticsBench) growthMeasures(ctx context.Context, storedRows int) ([]measure.Measure, error) {
	costAtStart, costWhenFull, err := b.fillTo(ctx, storedRows)
	if err != nil {
		return nil, err
	}

	return []measure.Measure{
		measure.Measure{
			Name:  "held/processors",
			Value: costWhenFull,
			Unit:  "µs/row",
			Note: fmt.Sprintf("the last tenth of %s rows; the baseline is the first tenth",
				humanize.Thousands(storedRows)),
		}.Against(costAtStart).WithGoal(costWhenFull < 1.2*costAtStart, "below 1.2 times that"),
	}, nil
}

// streamMeasures measures the throughput of reading all rows back.
func (b *analyticsBench) streamMeasures(ctx context.Context, baselineDB *plainDuckDB) ([]measure.Measure, error) {
	honeRate, err := b.stream(ctx)
	if err != nil {
		return nil, err
	}
	baselineRate, err := baselineDB.stream(ctx)
	if err != nil {
		return nil, err
	}

	return []measure.Measure{
		measure.Measure{Name: "stream/arrow", Value: honeRate, Unit: "rows/s"}.Against(baselineRate).
			WithGoal(honeRate >= 2.5e6, "at least 2.5 million"),
	}, nil
}

// roundMeasures measures the time and CPU from new outcomes to the next round.
func (b *analyticsBench) roundMeasures(ctx context.Context) ([]measure.Measure, error) {
	before, err := b.Node.Usage()
	if err != nil {
		return nil, err
	}
	latencies, err := b.measureRoundLatency(ctx, measure.OrQuick(20, 2), 10_000)
	if err != nil {
		return nil, err
	}

	after, err := b.Node.Usage()
	if err != nil {
		return nil, err
	}

	all := []measure.Measure{
		{
			Name:  "round/processors",
			Value: float64((after.CPU - before.CPU).Milliseconds()) / float64(len(latencies)),
			Unit:  "ms",
			Note:  "server CPU time per round, from its outcomes to its samples",
		},
		{
			Name:  "round/median",
			Value: measure.Milliseconds(latencies[len(latencies)/2]),
			Unit:  "ms",
		},
	}

	p99 := measure.Milliseconds(latencies[len(latencies)*99/100])
	return append(all, measure.Measure{
		Name:  "round/p99",
		Value: p99,
		Unit:  "ms",
		Note:  "from 10,000 outcomes of a new model version until a worker has a unit of the round decided from them",
	}.WithGoal(p99 < 500, "below 500")), nil
}

// fillTo posts until the server stores the given number of rows. It returns the CPU time per row for the first and the
// last tenth.
func (b *analyticsBench) fillTo(ctx context.Context, rows int) (first, last float64, err error) {
	large := measure.OrQuick(100_000, 1000)
	tenth := max(rows/10, large)
	_, first, err = b.ingestRows(ctx, large, tenth)
	if err != nil {
		return 0, 0, err
	}

	if between := rows - tenth - b.nextRow; between > 0 {
		_, _, err = b.ingestRows(ctx, large, between)
		if err != nil {
			return 0, 0, err
		}
	}
	_, last, err = b.ingestRows(ctx, large, tenth)
	return first, last, err
}

// compareIngest compares ingest throughput at a batch size with DuckDB's appender. The two alternate, because
// background load changes from second to second.
func (b *analyticsBench) compareIngest(
	ctx context.Context, baselineDB *plainDuckDB, rows int,
) ([]measure.Measure, error) {
	runs := measure.OrQuick(6.0, 1)
	var honeRate, honeCost, baselineRate, baselineCost float64
	for range int(runs) {
		speed, cpuPerRow, err := b.ingestForDuration(ctx, rows)
		if err != nil {
			return nil, err
		}

		honeRate += speed / runs
		honeCost += cpuPerRow / runs

		cpuBefore := measure.ProcessorTime()
		first := baselineDB.nextRow
		speed, err = baselineDB.ingest(rows, b.duration)
		if err != nil {
			return nil, err
		}

		cpuMicros := float64((measure.ProcessorTime() - cpuBefore).Microseconds())
		baselineRate += speed / runs
		baselineCost += cpuMicros / float64(baselineDB.nextRow-first) / runs
	}

	m := measure.Measure{Name: fmt.Sprintf("ingest/%d", rows), Value: honeRate, Unit: "rows/s"}.Against(baselineRate)
	if rows == 10_000 {
		m = m.WithGoal(honeRate >= .8*baselineRate, "at least 0.8 of DuckDB's appender")
	}

	return []measure.Measure{m, measure.Measure{
		Name:  fmt.Sprintf("ingest/%d/processors", rows),
		Value: honeCost,
		Unit:  "µs/row",
		Note:  "server CPU time until queries see the rows; the baseline is DuckDB's appender, in process",
	}.Against(baselineCost)}, nil
}

// compareSmall returns the p99 latency of small posts in milliseconds, alternately alone and during two expensive
// queries.
func (b *analyticsBench) compareSmall(ctx context.Context) (alone, withQueries float64, err error) {
	// The p99 of each run. The median is reported, because a disk stall can dominate a run.
	var p99sAlone, p99sWithQueries []float64
	for range measure.OrQuick(5, 1) {
		p99, err := b.p99OfPosts(ctx, 0)
		if err != nil {
			return 0, 0, err
		}
		p99sAlone = append(p99sAlone, p99)

		p99, err = b.p99OfPosts(ctx, 2)
		if err != nil {
			return 0, 0, err
		}
		p99sWithQueries = append(p99sWithQueries, p99)
	}

	return measure.Median(p99sAlone), measure.Median(p99sWithQueries), nil
}

// p99OfPosts returns the p99 latency of small posts in milliseconds, while each analyst repeats an expensive query.
func (b *analyticsBench) p99OfPosts(ctx context.Context, analysts int) (float64, error) {
	queryCtx, stop := context.WithCancel(ctx)
	var querying sync.WaitGroup
	defer querying.Wait()
	defer stop()

	for range analysts {
		querying.Go(func() {
			for queryCtx.Err() == nil { // the query fails with a time or resource limit
				_, _ = b.Client.SQL(queryCtx,
					"SELECT sum(a.loss * b.loss) FROM bench.outcomes a, bench.outcomes b WHERE a.f0 = b.f0", 0)
			}
		})
	}

	// The server runs SQL in child processes. A new query counts as interactive and yields less CPU, so wait until all
	// are older.
	if analysts > 0 {
		err := testbed.WaitUntil(ctx, testbed.StartTimeout, "both queries are under way", func() bool {
			return b.Node.BusyChildren(measure.OrQuick(time.Second, 0)) >= analysts
		})
		if err != nil {
			return 0, err
		}
	}

	posts, err := b.postSingleRows(ctx)
	if err != nil {
		return 0, err
	}
	slices.Sort(posts)
	return measure.Milliseconds(posts[len(posts)*99/100]), nil
}

// ingestForDuration is ingestWhile for b.duration.
func (b *analyticsBench) ingestForDuration(ctx context.Context, batchRows int) (speed, cost float64, err error) {
	return b.ingestWhile(ctx, batchRows, func(began time.Time) bool { return time.Since(began) < b.duration })
}

// ingestRows is ingestWhile for totalRows rows.
func (b *analyticsBench) ingestRows(ctx context.Context, batchRows, totalRows int) (speed, cost float64, err error) {
	end := b.nextRow + totalRows
	return b.ingestWhile(ctx, batchRows, func(time.Time) bool { return b.nextRow < end })
}

// ingestWhile posts batches of rows from four clients, as long as needsMore returns true. It returns the rows per
// second and the server's CPU microseconds per row.
func (b *analyticsBench) ingestWhile(
	ctx context.Context, batchRows int, needsMore func(began time.Time) bool,
) (speed, cost float64, err error) {
	const clients = 4
	batches := make(chan []byte, clients)
	before, err := b.Node.Usage()
	if err != nil {
		return 0, 0, err
	}

	var posted, seconds float64
	var mu sync.Mutex
	var postErr error
	var posting sync.WaitGroup
	began := time.Now()

	for range clients {
		posting.Go(func() {
			for body := range batches {
				response, err := b.Client.PostOutcomes(ctx, api.OutcomesOptions{
					Space:       testbed.Space,
					Model:       "net@1",
					EvalSet:     "set",
					ContentType: api.Arrow,
				}, bytes.NewReader(body))

				mu.Lock()
				posted += float64(response.Accepted)
				seconds = time.Since(began).Seconds()
				postErr = errors.Join(postErr, err)
				mu.Unlock()
			}
		})
	}

	// Encode batches on this goroutine while the clients post.
	for err == nil && ctx.Err() == nil && needsMore(began) {
		var body []byte
		body, err = outcomeBatch(b.nextRow, batchRows)
		if err == nil {
			b.nextRow += batchRows
			batches <- body
		}
	}

	close(batches)
	posting.Wait()
	err = errors.Join(err, postErr, b.waitForView(ctx))
	after, usageErr := b.Node.Usage()
	return posted / seconds, float64((after.CPU - before.CPU).Microseconds()) / posted, errors.Join(err, usageErr)
}

// waitForView waits until the view has caught up, so that the server's deferred work is counted too.
func (b *analyticsBench) waitForView(ctx context.Context) error {
	return testbed.WaitUntil(ctx, testbed.StartTimeout, "queries see what was posted", func() bool {
		status, err := b.Client.Status(ctx)
		return err == nil && status.ViewSequence >= status.Sequence
	})
}

// postSingleRows posts 1,000 single rows a second and returns each latency, measured from the scheduled send time.
func (b *analyticsBench) postSingleRows(ctx context.Context) (latencies []time.Duration, postErr error) {
	var mu sync.Mutex
	var posting sync.WaitGroup
	began := time.Now()
	for i := range int(b.duration / time.Millisecond) {
		due := began.Add(time.Duration(i) * time.Millisecond)
		time.Sleep(time.Until(due))
		body := fmt.Sprintf(`{"example":"small-%d-%d","correct":true,"scenario":{"f0":"a"}}`, b.nextRow, i)
		posting.Go(func() {
			_, err := b.Client.PostOutcomes(ctx, api.OutcomesOptions{Space: testbed.Space, Model: "net@2"},
				strings.NewReader(body))
			mu.Lock()
			defer mu.Unlock()
			latencies = append(latencies, time.Since(due))
			postErr = errors.Join(postErr, err)
		})
	}

	posting.Wait()
	b.nextRow++ // so that the next run's examples have other names
	return latencies, postErr
}

// stream reads all rows as Arrow, and returns the rows per second.
func (b *analyticsBench) stream(ctx context.Context) (float64, error) {
	// Warm up the query copy of the view.
	if _, err := b.Client.SQL(ctx, "SELECT count(*) FROM bench.outcomes", 0); err != nil {
		return 0, err
	}

	began := time.Now()
	body, err := b.Client.SQLRows(ctx,
		"SELECT example, correct, loss, f0, f1, f2, f3, f4, f5, f6, f7 FROM bench.outcomes", 0, api.Arrow)
	if err != nil {
		return 0, err
	}
	defer body.Close()
	return readAll(body, began)
}

// readAll reads an Arrow stream to its end, and returns the rows per second since began.
func readAll(from io.Reader, began time.Time) (float64, error) {
	r, err := ipc.NewReader(from)
	if err != nil {
		return 0, err
	}
	defer r.Release()

	rows := int64(0)
	for r.Next() {
		rows += r.RecordBatch().NumRows()
	}
	return float64(rows) / time.Since(began).Seconds(), r.Err()
}

// plainDuckDB is DuckDB in this process, with a table of the same rows.
type plainDuckDB struct {
	db      *sql.DB
	conn    *sql.Conn
	nextRow int
}

func openPlain(ctx context.Context, path string) (*plainDuckDB, error) {
	db, err := sql.Open("duckdb", path)
	if err != nil {
		return nil, err
	}

	conn, err := db.Conn(ctx)
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}

	columns := "example VARCHAR, correct BOOLEAN, loss DOUBLE"
	for f := range testbed.Factors {
		columns += fmt.Sprintf(", f%d ENUM ('%s')", f, strings.Join(testbed.Levels, "', '"))
	}
	_, err = conn.ExecContext(ctx, "CREATE TABLE outcomes ("+columns+")")
	return &plainDuckDB{db: db, conn: conn}, err
}

func (p *plainDuckDB) close() error { return errors.Join(p.conn.Close(), p.db.Close()) }

// ingest appends batches of rows, each in its own transaction, for the duration. It returns the rows per second.
func (p *plainDuckDB) ingest(rows int, duration time.Duration) (float64, error) {
	began := time.Now()
	first := p.nextRow
	for time.Since(began) < duration {
		if err := p.conn.Raw(func(conn any) error { return p.appendRows(conn.(driver.Conn), rows) }); err != nil {
			return 0, err
		}
	}
	return float64(p.nextRow-first) / time.Since(began).Seconds(), nil
}

func (p *plainDuckDB) appendRows(conn driver.Conn, rows int) error {
	a, err := duckdb.NewAppenderFromConn(conn, "", "outcomes")
	if err != nil {
		return err
	}

	values := make([]driver.Value, 3+testbed.Factors)
	for range rows {
		values[0], values[1], values[2] = testbed.OutcomeRow(p.nextRow)
		for f := range testbed.Factors {
			values[3+f] = testbed.Level(p.nextRow, f)
		}
		if err := a.AppendRow(values...); err != nil {
			return errors.Join(err, a.Close())
		}
		p.nextRow++
	}
	return a.Close()
}

func (p *plainDuckDB) stream(ctx context.Context) (float64, error) {
	began := time.Now()
	rows := int64(0)
	err := duck.ReadArrow(ctx, p.conn, "FROM outcomes", nil, func(batch arrow.RecordBatch) error {
		rows += batch.NumRows()
		return nil
	})
	return float64(rows) / time.Since(began).Seconds(), err
}
