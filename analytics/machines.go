package analytics

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"slices"
	"strconv"

	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
)

// This file has the live tables, which describe a node's current state and are stored in no file. The server encodes
// their rows as JSON (liveRowsFor), and the query's process turns those into temporary tables (createTables).

// Machines provides a node's current knowledge of its workers and of the progress of campaigns.
type Machines interface {
	// Holds returns the past and current holds (cordons) of workers.
	Holds() []loop.Hold
	// Readings returns the telemetry of the workers' GPUs.
	Readings() []loop.Reading
	// Promises returns the deadlines and ETAs of campaigns.
	Promises() []loop.Promise
}

// The live tables about workers and deadlines. In a column's source, p is one row's JSON object (see insertSQL). A GPU
// reading has -1 for a number that the GPU does not report.
var (
	holdsTable = sqlTable{
		name:    "holds",
		comment: "Past and current holds (cordons) of workers: the latest 4,096 automatic holds, and the latest manual decisions. A held worker gets no work.",
		columns: []sqlColumn{
			varcharColumn("worker", "The worker. It need not be connected."),
			varcharColumn("generator",
				"The generator that the hold applies to; NULL for a manual hold, which applies to all, and for a gate machine.").
				nullIfEmpty(),
			varcharColumn("gate",
				"The gate that gave a wrong judgement, if the worker is a gate machine; otherwise NULL.").
				nullIfEmpty(),
			varcharColumn("author", "The author of a manual hold, if given.").nullIfEmpty(),
			varcharColumn("reason", "The reason for the hold."),
			timestampColumn("clean_at",
				"When the worker was last known to be healthy: its later samples may be bad. NULL for a manual hold."),
			timestampColumn("held_at", "When the hold began."),
			timestampColumn("until",
				"When the worker is retried, or was released; NULL if it is held until a user releases it."),
		},
	}
	gpusTable = sqlTable{
		name:    "gpus",
		comment: "Telemetry of the workers' GPUs (hone work --gpus): one reading per GPU and minute, and one whenever a GPU is throttled or has errors. The leader keeps the latest 32,768 since its election; other servers have none.",
		columns: []sqlColumn{
			varcharColumn("worker", "The worker that has the GPU."),
			varcharColumn("card", "The GPU's UUID.").fromField("id"),
			varcharColumn("model", "The GPU model, such as NVIDIA L4.").fromField("name"),
			timestampColumn("read_at", "The time of the reading."),
			integerColumn("busy",
				"Utilization, in percent. This and the other numbers are NULL if the GPU does not report them.").
				from("nullif(p.busy, -1)"),
			bigintColumn("used", "Memory in use, in MiB.").from("nullif(p.used, -1)"),
			bigintColumn("others", "Memory used by processes other than the worker's, in MiB.").
				from("coalesce(p.others, 0)"),
			bigintColumn("memory", "Total memory, in MiB.").from("nullif(p.memory, -1)"),
			integerColumn("celsius", "The temperature.").from("nullif(p.celsius, -1)"),
			integerColumn("watts", "The power draw.").from("nullif(p.watts, -1)"),
			varcharColumn("slowed", "The cause of throttling: heat or power. NULL if the GPU was not throttled.").
				nullIfEmpty(),
			bigintColumn("errors", "Uncorrected memory errors since the driver was loaded.").
				from("nullif(p.errors, -1)"),
			varcharColumn("fault",
				"The fault that the driver reports: the GPU is lost or needs a reset, or the last Xid error.").
				nullIfEmpty(),
		},
	}
	cardsView     = sqlTable{name: "cards", view: true, comment: "The former name of gpus.", columns: gpusTable.columns}
	promisesTable = sqlTable{
		name:    "promises",
		comment: "The deadlines and ETAs of campaigns. Only the leader knows the ETAs.",
		columns: []sqlColumn{
			campaignColumn,
			varcharColumn("priority", "The scheduling priority: high, normal or low."),
			timestampColumn("deadline", "When all samples are due; NULL if there is no deadline."),
			timestampColumn("ends",
				"The ETA of all samples, excluding training time; NULL if the campaign has ended or there is no estimate yet."),
			timestampColumn("earliest", "The start of the 90% interval of the ETA."),
			timestampColumn("latest", "The end of that interval."),
			varcharColumn("keeps", "Whether the deadline is kept, at risk or missed.").nullIfEmpty(),
		},
	}
	doubtfulView = sqlTable{
		name:    "doubtful",
		view:    true,
		comment: "Suspect samples: those that a worker made, and gates passed, between the time it was last known to be healthy and its automatic hold.",
		columns: []sqlColumn{
			viewColumn("worker", "The worker."),
			generatorViewColumn,
			viewColumn("space", "The schema that has the sample."),
			viewColumn("campaign", "The campaign that it was made for."),
			viewColumn("round", roundColumn.comment),
			viewColumn("split", splitColumn.comment),
			viewColumn("digest", "The digest of the sample's bytes."),
			viewColumn("committed_at", "When it was committed."),
			viewColumn("held_at", "When the worker was held."),
			viewColumn("reason", "The reason for the hold."),
		},
	}
)

// machineTables lists the tables and views above, in dependency order.
var machineTables = []*sqlTable{&holdsTable, &gpusTable, &cardsView, &doubtfulView, &promisesTable}

// liveRows has the rows of the live tables that a query needs, as JSON by table name.
type liveRows map[string]json.RawMessage

// liveRowsFor returns the rows of the live tables that the query may read. The result is empty if it names none.
func (v *View) liveRowsFor(ctx context.Context, s *statement, scope *Scope) (liveRows, error) {
	words := wordsOf(s.text)

	// A query that inspects the schema may see any table without naming it. s.first is the query's first keyword.
	all := s.wantsComments() || slices.Contains([]string{"show", "describe", "desc"}, s.first)
	mentions := func(tables ...*sqlTable) bool {
		return all || slices.ContainsFunc(tables, func(t *sqlTable) bool { return words[t.name] })
	}

	// addTable collects its errors in err.
	rows := liveRows{}
	var err error
	addTable := func(t *sqlTable, value any) {
		text, marshalErr := json.Marshal(value)
		if string(text) == "null" { // a nil slice
			text = []byte("[]")
		}
		rows[t.name] = text
		err = errors.Join(err, marshalErr)
	}

	// Computing a missing digest is slow, so it is left to a query that names the table.
	if words[datasetsTable.name] && v.o.CompleteDigests != nil {
		err = v.o.CompleteDigests(ctx)
	}

	// The tables of the replicated state (records.go). A scope has its own, filtered records.
	records := func() loop.Records { return loop.Records{} }
	if scope != nil {
		records = scope.Records
	} else if v.o.Records != nil {
		records = v.o.Records.Records
	}
	addRecordTables(records, mentions, addTable)

	// The history costs queries of its own, so a query that only inspects the schema gets an empty table.
	if mentions(&modelHistoryTable) {
		var history []map[string]any
		if read := records().ModelHistory; read != nil && words[modelHistoryTable.name] {
			var readErr error
			history, readErr = read(ctx)
			err = errors.Join(err, readErr)
		}
		addTable(&modelHistoryTable, history)
	}

	// The tables about workers and deadlines.
	var holds []loop.Hold
	var readings []loop.Reading
	var promises []loop.Promise
	if mentions(&holdsTable, &doubtfulView) {
		if v.o.Machines != nil {
			holds = v.o.Machines.Holds()
		}
		addTable(&holdsTable, holds)
	}
	if mentions(&gpusTable, &cardsView) {
		if v.o.Machines != nil {
			readings = v.o.Machines.Readings()
		}
		addTable(&gpusTable, readings)
	}
	if mentions(&promisesTable) {
		if v.o.Machines != nil {
			promises = slices.Clone(v.o.Machines.Promises())
		}

		// A scoped reader sees only the campaigns of its records.
		if scope != nil {
			visible := records().Campaigns
			promises = slices.DeleteFunc(promises, func(p loop.Promise) bool {
				return !slices.ContainsFunc(visible, func(c loop.CampaignRecord) bool {
					return c.Campaign == p.Campaign
				})
			})
		}
		addTable(&promisesTable, promises)
	}
	return rows, err
}

// execer is a DuckDB connection: the driver's or a cursor.
type execer interface {
	ExecContext(ctx context.Context, text string, args ...any) (sql.Result, error)
}

// createTables creates the live tables and views as temporary objects of the connection target. It reads the list of
// schemas through conn.
func (l liveRows) createTables(ctx context.Context, target execer, conn *sql.Conn, comments bool) error {
	if len(l) == 0 {
		return nil
	}
	schemas, err := sqlfile.Scan[string](conn.QueryContext(ctx, queries.Text("schemas")))
	if err != nil {
		return err
	}
	views := liveViews(schemas)

	for _, t := range liveTables {
		temporary := *t
		temporary.name = "temp.main." + t.name
		temporary.temporary = true
		rows, hasRows := l[t.name]
		view, isView := views[t]

		// Create a table if its rows were sent, and a view if the rows of the table that it reads were.
		switch {
		case hasRows:
			if _, err := target.ExecContext(ctx, temporary.createSQL()); err != nil {
				return err
			}
			if _, err := target.ExecContext(ctx, temporary.insertSQL("?"), string(rows)); err != nil {
				return err
			}
		case isView && l[view.table.name] != nil:
			if _, err := target.ExecContext(ctx, "CREATE TEMP VIEW "+temporary.name+" AS "+view.query); err != nil {
				return err
			}
		default:
			continue
		}

		if comments {
			if err := temporary.commentOn(ctx, target); err != nil {
				return err
			}
		}
	}
	return nil
}

// insertSQL returns the statement that inserts the rows of an expression that is a JSON list of objects.
func (t *sqlTable) insertSQL(list string) string {
	return t.insertFrom(queries.Text("json_rows", list, "["+t.jsonFields(strconv.Quote)+"]"))
}

// insertFrom returns the statement that inserts the objects p of a source. For a live table, a column's partColumn is
// the name of its field in these objects.
func (t *sqlTable) insertFrom(source string) string {
	var m columnMapping
	for _, c := range t.columns {
		m.add(c.name, cmp.Or(c.selectExpr, "p."+ident(cmp.Or(c.partColumn, c.name))))
	}
	return m.insertSQL(t.name, source)
}

// jsonFields returns the fields of those objects with their types, as an object of JSON or SQL, depending on quote.
func (t *sqlTable) jsonFields(quote func(string) string) string {
	fields := lists.Map(t.columns, func(c sqlColumn) string {
		return quote(cmp.Or(c.partColumn, c.name)) + ": " + quote(c.sqlType)
	})
	return "{" + sqlList(fields) + "}"
}
