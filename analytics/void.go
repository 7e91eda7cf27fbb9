package analytics

import (
	"context"
	"database/sql"
	"fmt"
	"strconv"

	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
)

// This file deletes voided rows. A pass of the gate "duplicates" voids a few rows in each of many parts, and a
// statement reads a whole row group for any of them. So the voids of a transaction share one statement for each table.

// maxPendingVoidRows bounds the memory of the pending voids.
const maxPendingVoidRows = 1 << 18

// addVoid makes a void pending.
func (b *batch) addVoid(ctx context.Context, v *loop.Void) error {
	b.voids = append(b.voids, v)
	b.voidRows += len(v.Rows)
	if b.voidRows < maxPendingVoidRows {
		return nil
	}
	return b.flush(ctx)
}

// applyVoids deletes the rows of the pending voids, if they are still present.
func (b *batch) applyVoids(ctx context.Context) error {
	voids := b.voids
	b.voids = nil
	b.voidRows = 0
	parts, err := listedParts(ctx, b.conn, lists.Map(voids, func(v *loop.Void) uint64 { return v.Reference }))
	if err != nil {
		return err
	}

	byTable := map[partTable][]*loop.Void{}
	for _, v := range voids {
		part, found := parts[v.Reference]
		switch {
		case found:
			table := partTable{part.Space, part.Kind}
			byTable[table] = append(byTable[table], v)
		case b.scope == nil: // otherwise it is a part of another space
			return fmt.Errorf("void of reference %d, which was not added", v.Reference)
		}
	}

	for table, voids := range byTable {
		if err := b.deleteVoided(ctx, table, voids); err != nil {
			return err
		}
	}
	return nil
}

// partTable identifies the table of one space for one kind of part.
type partTable struct {
	space string
	kind  loop.PartKind
}

// deleteVoided deletes voided rows from one table, and subtracts them from the tallies.
func (b *batch) deleteVoided(ctx context.Context, table partTable, voids []*loop.Void) error {
	l, err := b.layout(table.space)
	if err != nil {
		return err
	}

	var references, rows []uint64
	for _, v := range voids {
		b.voidedVectors += vectorsOf(v)
		references = append(references, v.Reference)
		for _, row := range v.Rows {
			rows = append(rows, v.Reference<<32|uint64(row))
		}
	}

	isVoidedSQL := queries.Text("is_voided", referenceList(references))
	if err := b.tally(ctx, l, table.kind, subtractRows, isVoidedSQL, rows); err != nil {
		return err
	}
	if err := b.exec(ctx, `DELETE FROM `+l.table(string(table.kind))+` WHERE `+isVoidedSQL, rows); err != nil {
		return err
	}
	return b.resetEpochMeans(ctx, l, table.kind)
}

// listedPart is a row of the table parts.
type listedPart struct {
	Reference  uint64
	Space, Key string
	Kind       loop.PartKind
}

// listedParts returns the parts that have one of the references, by reference.
func listedParts(ctx context.Context, conn *sql.Conn, references []uint64) (map[uint64]listedPart, error) {
	if len(references) == 0 {
		return nil, nil
	}

	query := queries.Text("listed_parts", referenceList(references))
	rows, err := sqlfile.Scan[listedPart](conn.QueryContext(ctx, query))
	parts := make(map[uint64]listedPart, len(rows))
	for _, part := range rows {
		parts[part.Reference] = part
	}
	return parts, err
}

// referenceList returns an SQL list of references. They have the column's type, so that DuckDB need not convert it.
func referenceList(references []uint64) string {
	return sqlList(lists.Map(references, func(r uint64) string { return strconv.FormatUint(r, 10) + "::UBIGINT" }))
}
