package state

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/fxamacker/cbor/v2"

	"hone/internal/lists"
)

// nodeAt returns a node whose build supports an encoding version.
func nodeAt(name string, version int) Node {
	return Node{Name: name, Instance: name, Version: version, Build: fmt.Sprint("build of ", version)}
}

// atVersionTwo returns a state in which version 2 is active, and is the latest that the nodes n1 and n2 support.
func atVersionTwo(t *testing.T) *State {
	t.Helper()
	s := populated(t)
	upgraded := nodeOne
	upgraded.Version = 2
	mustApply[NodeRegistered](t, s, registerNode(upgraded))
	mustApply[NodeRegistered](t, s, registerNode(nodeAt("n2", 2)))
	mustApply[VersionRaised](t, s, raise(2))
	return s
}

// C25.
func TestAVersionIsActivatedOnlyOnceAllNodesSupportIt(t *testing.T) {
	s := withNodes(t, nodeAt("n1", 2), nodeAt("n2", 1), nodeAt("n3", 1))
	wantRefused(t, s, Conflict, raise(2))

	mustApply[NodeRegistered](t, s, registerNode(nodeAt("n2", 2)))
	wantRefused(t, s, Conflict, raise(2))
	wantSlice(t, "nodes behind", lists.Map(s.NodesBehind(2), func(n Node) string { return n.Name }), []string{"n3"})
	wantEqual(t, "active version", s.Version(), 1)

	mustApply[NodeForgotten](t, s, forgetNode("n3", "n3"))
	wantEqual(t, "event", mustApply[VersionRaised](t, s, raise(2)), VersionRaised{Version: 2})
	wantRefused(t, s, Conflict, raise(3))
}

func TestABlockedUpgradeNamesTheOlderNodesAndARemedy(t *testing.T) {
	s := withNodes(t, nodeAt("n1", 2), nodeAt("n2", 1), nodeAt("n3", 1))

	got := wantRefused(t, s, Conflict, raise(2))

	for _, want := range []string{"n2 (build build of 1)", "n3", "hone cluster remove"} {
		wantContains(t, got.Error(), want)
	}
}

// C25.
func TestTheActiveVersionNeverDecreases(t *testing.T) {
	s := atVersionTwo(t)

	for _, version := range []int{2, 1, 0, -1} {
		got := mustApply[VersionRaised](t, s, raise(version))
		wantEqual(t, "event", got, VersionRaised{Version: 2, Duplicate: true})
	}

	wantEqual(t, "version after a restore", restored(t, s).Version(), 2)
}

// C25.
func TestANodeThatLacksTheActiveVersionCannotRegister(t *testing.T) {
	s := atVersionTwo(t)

	for _, name := range []string{"n2", "n4"} { // a downgraded node, and a new one
		got := wantRefused(t, s, Conflict, registerNode(nodeAt(name, 1)))

		wantContains(t, got.Error(), name)
	}
}

// C25.
func TestAnOlderBuildRestoresSnapshotsOnlyUpToItsVersion(t *testing.T) {
	_, err := RestoreUpTo(bytes.NewReader(snapshotOf(t, populated(t))), 1)
	wantNoError(t, err)

	_, err = RestoreUpTo(bytes.NewReader(snapshotOf(t, atVersionTwo(t))), 1)
	wantVersionError(t, err, VersionError{What: "snapshot", Got: 2, Known: 1})
}

func readTestdata(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile("testdata/" + name)
	wantNoError(t, err)
	return data
}

// C25, I6: otherwise two builds would compute different digests.
func TestASnapshotFromBeforeSteeringIsEncodedAgainByteForByte(t *testing.T) {
	old := readTestdata(t, "before-steering.snapshot")

	s, err := restoreBytes(old)

	wantNoError(t, err)
	wantSlice(t, "snapshot", snapshotOf(t, s), old)
}

// C25.
func TestACampaignFromBeforeSteeringCanBeSteered(t *testing.T) {
	s, err := restoreBytes(readTestdata(t, "before-steering.snapshot"))
	wantNoError(t, err)
	c := campaignOf(t, s)
	wantEqual(t, "state", c.State, Running)
	wantEqual(t, "campaign version", c.Version, 1)
	wantEqual(t, "steering", c.Steered, Steered{})

	mustApply[CampaignSteered](t, s, steer(Closed, "", ""))

	wantEqual(t, "state after closing", campaignOf(t, restored(t, s)).State, Closed)
}

// C25.
func TestAnEntryFromBeforeSteeringIsAppliedAndKeepsItsBody(t *testing.T) {
	old := readTestdata(t, "before-steering.entry")
	e := decodeEntry(t, old)

	events := New("cluster").Apply(e)

	wantNoRefusals(t, events)
	wantSlice(t, "entry", encodeEntry(t, e)[1:], old[1:])
}

// versionsPath lists every field that an entry can hold, with the encoding version that added it.
const versionsPath = "testdata/versions.txt"

var update = flag.Bool("update", false, "rewrite "+versionsPath)

// C25: an older build cannot decode a new field, so a command that has one must require the latest version.
func TestNewFieldsNeedTheirVersion(t *testing.T) {
	addedIn := readFieldVersions(t)

	current := map[string]int{}
	visitFields(reflect.TypeFor[Command](), nil, func(name string, path []reflect.StructField) {
		version, listed := addedIn[name]
		if !listed {
			version = LatestVersion
		}
		current[name] = version
		if !listed && !*update {
			t.Errorf("%s is new: run the test with -update, and make RequiredVersion return %d for it", name, version)
		}

		var c Command
		setField(reflect.ValueOf(&c).Elem(), path)
		if got := c.RequiredVersion(); got < version {
			t.Errorf("a command with %s: got the required version %d, want at least %d", name, got, version)
		}
	})

	for name := range addedIn {
		if _, exists := current[name]; !exists {
			t.Errorf("%s was removed: entries that have it can no longer be decoded", name)
		}
	}
	if *update {
		writeFieldVersions(t, current)
	}
}

func readFieldVersions(t *testing.T) map[string]int {
	t.Helper()
	golden, err := os.ReadFile(versionsPath)
	if !*update {
		wantNoError(t, err)
	}

	versions := map[string]int{}
	for line := range strings.Lines(string(golden)) {
		var version int
		var field string
		_, err := fmt.Sscan(line, &version, &field)
		wantNoError(t, err)
		versions[field] = version
	}
	return versions
}

func writeFieldVersions(t *testing.T, versions map[string]int) {
	t.Helper()
	var lines []string
	for field, version := range versions {
		lines = append(lines, fmt.Sprintln(version, field))
	}
	slices.Sort(lines)
	wantNoError(t, os.WriteFile(versionsPath, []byte(strings.Join(lines, "")), 0o644))
}

type textMarshaler interface{ MarshalText() ([]byte, error) }

// visitFields visits the encoded fields of a type, recursively. A field's name consists of its struct's name and its
// key, and its path leads to it from the root.
func visitFields(typ reflect.Type, path []reflect.StructField, visit func(name string, path []reflect.StructField)) {
	for typ.Kind() == reflect.Pointer || typ.Kind() == reflect.Slice {
		typ = typ.Elem()
	}
	encodesItself := typ.Implements(reflect.TypeFor[cbor.Marshaler]()) ||
		typ.Implements(reflect.TypeFor[textMarshaler]())
	if typ.Kind() != reflect.Struct || encodesItself {
		return
	}

	structName := typ.String()
	if strings.HasPrefix(typ.PkgPath(), "hone/loop/") {
		structName = "loop." + typ.Name() // its alias
	}

	for field := range typ.Fields() {
		key, _, _ := strings.Cut(cmp.Or(field.Tag.Get("cbor"), field.Tag.Get("json"), field.Name), ",")
		recursive := slices.ContainsFunc(path, func(outer reflect.StructField) bool { return outer.Type == field.Type })
		if !field.IsExported() || key == "-" || recursive {
			continue
		}

		fieldPath := append(slices.Clip(path), field)
		visit(structName+"."+cmp.Or(key, field.Name), fieldPath)
		visitFields(field.Type, fieldPath, visit)
	}
}

// setField gives the field at the end of a path a value that is not zero, so that it would be encoded.
func setField(v reflect.Value, path []reflect.StructField) {
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		setField(v.Elem(), path)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		setField(v.Index(0), path)
	case reflect.Struct:
		if len(path) > 0 {
			setField(v.FieldByIndex(path[0].Index), path[1:])
		} else if v.NumField() > 0 && v.Field(0).CanSet() {
			setField(v.Field(0), nil)
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.Zero(v.Type().Key()), reflect.Zero(v.Type().Elem()))
	case reflect.Bool:
		v.SetBool(true)
	case reflect.String:
		v.SetString("x")
	case reflect.Float64:
		v.SetFloat(1)
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt(1)
	case reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(1)
	}
}
