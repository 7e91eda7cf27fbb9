package analytics

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"hone/internal/duck"
	"hone/internal/lists"
)

// A query in a scope with private spaces reads two copies: theirs, and that of the public spaces, which scopes share.
// The query's process attaches both as hidden databases, and opens a union file. That file has no rows, but a view in
// place of each table.

// attachedNames are the SQL names of the two copies.
var attachedNames = [2]string{"_public", "_private"}

// smallBlocks is the DuckDB setting for files that each scope has. With the default, an empty file takes megabytes.
const smallBlocks = "default_block_size=16384"

// attachSQL returns the statements that attach the copies at paths.
func attachSQL(paths []string) (statements []string) {
	for i, path := range paths {
		statements = append(statements,
			fmt.Sprintf("ATTACH %s AS %s (READ_ONLY, HIDDEN true)", literal(path), attachedNames[i]))
	}
	return statements
}

// queryFiles are the files of one query, until release.
type queryFiles struct {
	// refs keep the copies in use: one, or the public and then the private one.
	refs []*copyRef
	// request has the fields that name the files.
	request request
	// sequence is the last change that all of them have.
	sequence uint64
	// unionDir is the temporary directory of the union file, if there is one.
	unionDir string
	// audience is that of the query's scope, if it has one.
	audience string
}

func (f *queryFiles) release() {
	for _, ref := range f.refs {
		ref.manager.release(ref)
	}
	_ = os.RemoveAll(f.unionDir) // or else at the next start
}

// acquire gets the files for a query in a scope. Any SQL comments go into the file that the query
// opens: that is the union file, or else the only copy. The caller must call release, even after an error.
func (f *queryFiles) acquire(ctx context.Context, v *View, scope *Scope, atLeast uint64, wanted extras) (err error) {
	if scope != nil {
		f.audience = scope.Audience
	}

	subscopes := scope.subscopes() // one, or the public and then the private one
	needsUnion := len(subscopes) > 1
	ofCopies := wanted
	ofCopies.comments = wanted.comments && !needsUnion
	var paths []string
	for _, subscope := range subscopes {
		ref, err := v.copiesFor(subscope).acquire(ctx, subscope, atLeast, ofCopies)
		if err != nil {
			return err
		}
		f.refs = append(f.refs, ref)
		paths = append(paths, ref.path)
		if ref.linked { // the path is the query's own hard link, which its process removes once it is open (C35)
			f.request.Unlink = append(f.request.Unlink, ref.path)
		}
	}

	f.sequence = f.refs[0].sequence
	if !needsUnion {
		f.request.Path = paths[0]
		return nil
	}

	// The manager of the private copy caches the union file.
	private := f.refs[1]
	f.sequence = min(f.sequence, private.sequence)
	f.unionDir, err = os.MkdirTemp(v.o.Dir, queryDir)
	if err != nil {
		return err
	}
	f.request.Path = filepath.Join(f.unionDir, Catalog+".duckdb")
	f.request.Attach = paths
	return private.manager.union.write(ctx, f, wanted.comments)
}

// unionFile caches a scope's union file, which changes only with the versions of its spaces.
type unionFile struct {
	mu sync.Mutex
	// versions is the cache key: it lists the spaces and versions for which content was built.
	versions  string
	commented bool // whether content has SQL comments
	content   []byte
}

// write writes the union file of a query to f.request.Path. f.request.Attach must have the paths of the copies.
func (u *unionFile) write(ctx context.Context, f *queryFiles, comments bool) error {
	var versions strings.Builder
	for i, ref := range f.refs {
		for _, l := range lists.SortedValues(ref.spaces) {
			fmt.Fprintln(&versions, i, l.schema, l.space, l.current.Version)
		}
	}

	u.mu.Lock()
	defer u.mu.Unlock()
	if u.versions == versions.String() && (u.commented || !comments) {
		return os.WriteFile(f.request.Path, u.content, 0o600)
	}

	content, err := f.createUnion(ctx, comments)
	if err != nil {
		return err
	}
	u.content = content
	u.versions = versions.String()
	u.commented = comments
	return os.WriteFile(f.request.Path, content, 0o600)
}

func (f *queryFiles) markDamaged() {
	for _, ref := range f.refs {
		ref.manager.markDamaged(ref.frozenCopy)
	}
}

// createUnion returns the content of a new union file.
func (f *queryFiles) createUnion(ctx context.Context, comments bool) ([]byte, error) {
	statements := []string{"CREATE VIEW _view AS FROM _private.main._view"}
	for _, table := range sharedTables {
		statements = append(statements,
			fmt.Sprintf("CREATE VIEW %[1]s AS FROM _public.main.%[1]s UNION ALL FROM _private.main.%[1]s", table.name))
	}
	statements = append(statements, sharedViewsDDL()...)

	spaces := map[string]*layout{}
	for i, ref := range f.refs {
		maps.Copy(spaces, ref.spaces)
		for _, l := range ref.spaces {
			statements = append(statements, "CREATE SCHEMA "+ident(l.schema))
			for _, kind := range partKinds {
				statements = append(statements,
					fmt.Sprintf("CREATE VIEW %[1]s AS FROM %[2]s.%[1]s", l.table(string(kind)), attachedNames[i]))
			}
			statements = append(statements, l.viewsDDL()...)
		}
	}

	// Under its final name, hone.duckdb, the database would be confused with the schema of a space called hone.
	path := filepath.Join(f.unionDir, "_union.duckdb")
	db, err := duck.Open(path,
		"threads=1&async_threads=0&storage_compatibility_version=latest&"+smallBlocks, attachSQL(f.request.Attach)...)
	if err != nil {
		return nil, err
	}
	if err := db.PingContext(context.WithoutCancel(ctx)); err != nil { // attaches the copies
		f.markDamaged()
		return nil, errors.Join(errDamaged, err, db.Close())
	}

	file := &store{db: db, spaces: spaces, onlyViews: true}
	err = file.execAll(ctx, statements)
	if err == nil && comments {
		err = file.writeComments(ctx)
	}
	if err := errors.Join(err, file.close()); err != nil {
		return nil, err
	}
	return os.ReadFile(path)
}

// Prepare builds the files that queries in a scope need, so that its first query does not wait for them. It
// does not refresh a copy that is less than preparedLag behind.
func (v *View) Prepare(ctx context.Context, scope Scope) error {
	scope.lag = preparedLag
	return v.whenReached(ctx, scope.Sequence, func(ctx context.Context) error {
		var files queryFiles
		defer files.release()
		return files.acquire(ctx, v, &scope, 0 /* atLeast */, extras{})
	})
}
