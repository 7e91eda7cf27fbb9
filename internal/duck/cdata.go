package duck

// DuckDB's library always has the functions of Arrow's C data interface, but its Go bindings wrap them only under a
// build tag. This file declares the three that Hone needs, so that plain go commands build it.

/*
#include <stdint.h>
#include <stdlib.h>

void *duckdb_to_arrow_schema(void *options, void *types, char **names, uint64_t count, void *schema);
void *duckdb_data_chunk_to_arrow(void *options, void *chunk, void *array);
int duckdb_arrow_scan(void *connection, const char *name, void *stream);
*/
import "C"

import (
	"errors"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/cdata"
	bindings "github.com/duckdb/duckdb-go-bindings"
	duckdb "github.com/duckdb/duckdb-go/v2"
)

// allocate returns a zeroed T in C's memory, to which DuckDB may keep a pointer. The caller frees it.
func allocate[T any]() *T {
	var zero T
	return (*T)(C.calloc(1, C.size_t(unsafe.Sizeof(zero))))
}

// takeError converts and destroys a duckdb_error_data, which is nil after a success.
func takeError(pointer unsafe.Pointer) error {
	data := bindings.ErrorData{Ptr: pointer}
	defer bindings.DestroyErrorData(&data)

	if !bindings.ErrorDataHasError(data) {
		return nil
	}
	return &duckdb.Error{Msg: bindings.ErrorDataMessage(data)}
}

// ArrowSchema converts columns to an Arrow schema. The types and the names must be equally many.
func ArrowSchema(conn bindings.Connection, types []bindings.LogicalType, names []string) (*arrow.Schema, error) {
	if len(types) == 0 {
		return arrow.NewSchema(nil, nil), nil
	}

	var options bindings.ArrowOptions
	bindings.ConnectionGetArrowOptions(conn, &options)
	defer bindings.DestroyArrowOptions(&options)

	cTypes := make([]unsafe.Pointer, len(types))
	cNames := make([]*C.char, len(types))
	for i := range types {
		cTypes[i] = types[i].Ptr
		cNames[i] = C.CString(names[i])
		defer C.free(unsafe.Pointer(cNames[i]))
	}

	schema := allocate[cdata.CArrowSchema]()
	defer C.free(unsafe.Pointer(schema))
	defer cdata.ReleaseCArrowSchema(schema)

	problem := C.duckdb_to_arrow_schema(
		options.Ptr, unsafe.Pointer(&cTypes[0]), &cNames[0], C.uint64_t(len(types)), unsafe.Pointer(schema))
	if err := takeError(problem); err != nil {
		return nil, err
	}
	return cdata.ImportCArrowSchema(schema)
}

// convertChunk copies a chunk into a record batch, which the caller releases.
func convertChunk(
	options bindings.ArrowOptions, chunk bindings.DataChunk, schema *arrow.Schema,
) (arrow.RecordBatch, error) {
	columns := allocate[cdata.CArrowArray]()
	defer C.free(unsafe.Pointer(columns))
	defer cdata.ReleaseCArrowArray(columns)

	if err := takeError(C.duckdb_data_chunk_to_arrow(options.Ptr, chunk.Ptr, unsafe.Pointer(columns))); err != nil {
		return nil, err
	}
	return cdata.ImportCRecordBatchWithSchema(columns, schema)
}

// scanStream creates a view that reads from a reader. The caller calls release once it has dropped the view.
func scanStream(conn bindings.Connection, name string, reader array.RecordReader) (release func(), err error) {
	stream := allocate[cdata.CArrowArrayStream]()
	cdata.ExportRecordReader(reader, stream)
	release = func() {
		cdata.ReleaseCArrowArrayStream(stream)
		C.free(unsafe.Pointer(stream))
	}

	cName := C.CString(name)
	defer C.free(unsafe.Pointer(cName))

	if C.duckdb_arrow_scan(conn.Ptr, cName, unsafe.Pointer(stream)) != 0 {
		release()
		return nil, errors.New("DuckDB cannot create a view of Arrow data")
	}
	return release, nil
}
