package keytag

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// Key is a struct field that declares a key of a document.
type Key struct {
	// Name is the key as a document spells it.
	Name string
	reflect.StructField
}

// keysByType caches the results of Keys, because every decision validates its policy.
var keysByType sync.Map

// Keys returns the keys that a struct type declares, in the order of its documentation. Callers must not modify them.
func Keys(t reflect.Type) []Key {
	if cached, ok := keysByType.Load(t); ok {
		return cached.([]Key)
	}

	var keys []Key
	for _, field := range reflect.VisibleFields(t) {
		name := field.Tag.Get("key")
		if name != "" || field.Tag.Get("doc") != "" {
			jsonName, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			keys = append(keys, Key{cmp.Or(name, jsonName), field})
		}
	}

	position := func(name string) int { return slices.IndexFunc(keys, func(k Key) bool { return k.Name == name }) }
	for _, key := range slices.Clone(keys) {
		if previous := key.Tag.Get("after"); previous != "" {
			i := position(key.Name)
			keys = slices.Delete(keys, i, i+1)
			keys = slices.Insert(keys, position(previous)+1, key)
		}
	}

	keysByType.Store(t, keys)
	return keys
}

// Decode stores the value of a tag in *to, and reports whether the key has the tag. A string is taken as it is written;
// any other value is JSON.
func (k Key) Decode(tag string, to any) bool {
	value, ok := k.Tag.Lookup(tag)
	if !ok {
		return false
	}

	if text, isText := to.(*string); isText {
		*text = value
	} else if err := json.Unmarshal([]byte(value), to); err != nil {
		panic(fmt.Sprintf("keytag: tag %s of %s: %v", tag, k.Name, err))
	}
	return true
}

// Bounds returns the key's minimum and maximum, and whether it has both.
func (k Key) Bounds() (low, high float64, ok bool) {
	ok = k.Decode("minimum", &low) && k.Decode("maximum", &high)
	return low, high, ok
}

// Defaults returns a struct whose keys have their defaults.
func Defaults[T any]() (value T) {
	SetDefaults(reflect.ValueOf(&value).Elem())
	return value
}

// SetDefaults gives the keys of a struct, and of the structs in it, their defaults. It ignores any other value.
func SetDefaults(v reflect.Value) {
	if v.Kind() != reflect.Struct {
		return
	}
	for _, key := range Keys(v.Type()) {
		field := v.FieldByIndex(key.Index)
		key.Decode("default", field.Addr().Interface())
		SetDefaults(field)
	}
}
