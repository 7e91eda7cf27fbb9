package lake

import (
	"context"
	"embed"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"

	"hone/api"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/evidence"
)

// tablesPath is a SQL script that lets DuckDB read the lake's rows without Hone. Only the catalogue, in the replicated
// state, knows which parts (Parquet files) and rows are live, so reading all files would return some rows twice.
const tablesPath = "tables.sql"

//go:embed *.sql
var sqlFiles embed.FS

var queries = sqlfile.MustParse(sqlFiles)

// WriteTables rewrites tables.sql as of a sequence, with one view per space and kind of part.
func (l *Lake) WriteTables(ctx context.Context, sequence uint64, parts []loop.Added) error {
	// Paths in the script are relative to a local lake, and full URLs for a bucket.
	b, inBucket := l.store.(*bucket)
	prefix := ""
	usage := "in this folder: duckdb -init " + tablesPath
	if inBucket {
		prefix = "s3://" + b.name + "/" + b.prefix
		usage = "with credentials for the bucket: CREATE SECRET (TYPE s3, PROVIDER credential_chain)"
	}

	text := fmt.Sprintf(
		"-- The tables of this lake for DuckDB, as of change %d. A server writes the file anew within ten seconds of the next.\n-- Run it %s\n%s",
		sequence, usage, tables(prefix, parts))
	var err error
	if inBucket {
		_, err = b.client.PutObject(ctx, b.name, b.prefix+tablesPath, strings.NewReader(text),
			int64(len(text)), minio.PutObjectOptions{ContentType: "application/sql"})
		err = b.explain(ctx, err)
	} else {
		d := directory{l}
		err = d.writeViaDraft(strings.TrimSuffix(text, "\n"), func(draft string) error {
			return l.disk.rename(draft, tablesPath)
		})
	}

	if err != nil {
		return fmt.Errorf("lake: write %s: %w", tablesPath, err)
	}
	return nil
}

// tables returns the view definitions for parts stored below a prefix.
func tables(prefix string, parts []loop.Added) string {
	byTable := map[string][]loop.Part{}
	for i := range parts {
		p := parts[i].Part
		table := p.Space + " " + string(p.Kind)
		byTable[table] = append(byTable[table], p)
	}

	// A view reads its parts with one SELECT, and with further ones only for objects that were added repeatedly.
	var s strings.Builder
	for _, table := range slices.Sorted(maps.Keys(byTable)) {
		t := &byTable[table][0]
		fmt.Fprintf(&s, "\nCREATE SCHEMA IF NOT EXISTS %s;\nCREATE OR REPLACE VIEW %s.%s AS",
			api.SQLName(t.Space), api.SQLName(t.Space), api.SQLName(string(t.Kind)))
		for i, distinct := range splitDuplicates(byTable[table]) {
			if i > 0 {
				s.WriteString("\nUNION ALL BY NAME")
			}
			s.WriteString(selectParts(prefix, t.Kind, distinct))
		}
		s.WriteString(";\n")
	}
	return s.String()
}

// splitDuplicates splits parts into lists in which no object occurs twice. One object may be added repeatedly, with
// different live rows (C20). A SELECT excludes void rows by file name, so it cannot read a file in two ways. The n-th
// occurrence of an object goes into the n-th list.
func splitDuplicates(parts []loop.Part) (lists [][]loop.Part) {
	occurrences := map[string]int{}
	for i := range parts {
		n := occurrences[parts[i].Object.Key]
		occurrences[parts[i].Object.Key]++
		if n == len(lists) {
			lists = append(lists, nil)
		}
		lists[n] = append(lists[n], parts[i])
	}
	return lists
}

// columnAliases renames and scales columns to match Hone's own SQL tables.
var columnAliases = map[loop.PartKind]string{
	loop.SampleParts:     " RENAME (domain AS split)",
	loop.VerdictParts:    " RENAME (domain AS split)",
	loop.ScoreParts:      " RENAME (_score AS score)",
	loop.OutcomeParts:    scaledLoss,
	loop.CorrectionParts: scaledLoss,
}

var scaledLoss = fmt.Sprintf(" REPLACE (loss / %d AS loss)", int64(evidence.MicroUnits))

// selectParts returns a SELECT of the rows of the parts, without their void rows.
func selectParts(prefix string, kind loop.PartKind, parts []loop.Part) string {
	// files lists the parts' paths. void has a condition for each part that has void (retracted) rows.
	var files, void strings.Builder
	for i := range parts {
		p := &parts[i]
		if i > 0 {
			files.WriteString(",")
		}
		path := sqlfile.Literal(prefix + p.Object.Key)
		files.WriteString("\n\t" + path)
		if len(p.Void) > 0 {
			rows := strings.Trim(sqlfile.Literal(p.Void), "[]")
			fmt.Fprintf(&void, "\n\tAND NOT (_filename = %s AND file_row_number IN (%s))", path, rows)
		}
	}
	return "\n" + queries.Text("live_rows", columnAliases[kind], files.String(), void.String())
}
