// Package flatbuffer reads FlatBuffers tables in place, so that the metadata of an Arrow IPC message can be validated
// before the Arrow library allocates memory for it.
//
// A field is addressed by its slot: its position in the table's schema, from 0. An offset beyond the buffer causes a
// panic, from which callers recover.
package flatbuffer
