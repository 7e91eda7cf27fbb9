package state

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/fxamacker/cbor/v2"
)

// Entry is one Raft log entry: a batch of commands that the leader proposed together.
type Entry struct {
	// At is the leader's time in Unix microseconds. Apply uses the maximum of At and the previous entry's time (C24).
	At       int64     `cbor:"1,keyasint"`
	Commands []Command `cbor:"2,keyasint"`
	// Index is the entry's position in the Raft log, which the node sets before Apply.
	Index uint64 `cbor:"-"`
}

// Encode serialises the entry: one byte with the encoding version that its commands need, then CBOR with integer keys.
// Embedded definitions keep their JSON field names. Encode fails on NaN and infinity.
func (e *Entry) Encode() ([]byte, error) {
	body, err := encoding.Marshal(e)
	if err != nil {
		return nil, fmt.Errorf("encode entry: %w", err)
	}
	return append([]byte{byte(e.requiredVersion())}, body...), nil
}

// DecodeEntry decodes the output of Encode, in any encoding version that this build supports.
func DecodeEntry(b []byte) (Entry, error) { return DecodeEntryUpTo(b, LatestVersion) }

// DecodeEntryUpTo is DecodeEntry for encoding versions up to version (C25). A later version is a *VersionError. Content
// that needs a later version than the entry declares is also an error.
func DecodeEntryUpTo(b []byte, version int) (Entry, error) {
	if len(b) == 0 {
		return Entry{}, errors.New("decode entry: it is empty")
	}
	if err := checkVersion("entry", b[0], version); err != nil {
		return Entry{}, fmt.Errorf("decode entry: %w", err)
	}

	var e Entry
	if err := decoding.Unmarshal(b[1:], &e); err != nil {
		return Entry{}, fmt.Errorf("decode entry: %w", err)
	}

	for i := range e.Commands {
		if e.Commands[i].fieldsSet() != 1 {
			return Entry{}, fmt.Errorf("decode entry: command %d is not one command", i)
		}
	}
	if needs := e.requiredVersion(); needs > max(int(b[0]), MinimumVersion) {
		return Entry{}, fmt.Errorf("decode entry: it is of version %d, but has what only version %d has", b[0], needs)
	}
	return e, nil
}

// fieldsSet counts the fields that are set, other than By and Claim, which come first and may accompany any command.
// Each other field is one kind of command, so a valid command has exactly one.
func (c *Command) fieldsSet() (n int) {
	fields := reflect.ValueOf(c).Elem()
	for i := 2; i < fields.NumField(); i++ {
		if !fields.Field(i).IsNil() {
			n++
		}
	}
	return n
}

// encoding is core-deterministic CBOR (RFC 8949 §4.2). It rejects NaN and infinity, which JSON cannot represent; NaN
// would also break equality checks.
var encoding = must(func() (cbor.EncMode, error) {
	o := cbor.CoreDetEncOptions()
	o.NaNConvert = cbor.NaNConvertReject
	o.InfConvert = cbor.InfConvertReject
	return o.EncMode()
}())

// decoding rejects anything that encoding does not write. It accepts invalid UTF-8, because a gate's malformed reason
// must not make a committed log entry unreadable.
var decoding = must(cbor.DecOptions{
	DupMapKey:         cbor.DupMapKeyEnforcedAPF,
	MaxArrayElements:  1 << 26, // more than the packs of any dataset version
	IndefLength:       cbor.IndefLengthForbidden,
	TagsMd:            cbor.TagsForbidden,
	ExtraReturnErrors: cbor.ExtraDecErrorUnknownField,
	UTF8:              cbor.UTF8DecodeInvalid,
	FieldNameMatching: cbor.FieldNameMatchingCaseSensitive,
	NaN:               cbor.NaNDecodeForbidden,
	Inf:               cbor.InfDecodeForbidden,
}.DecMode())

func must[T any](v T, err error) T {
	if err != nil {
		panic("state: " + err.Error())
	}
	return v
}
