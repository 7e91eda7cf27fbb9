package lake

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"testing"

	"hone/internal/lists"
	"hone/loop"
)

const goldenAddresses = `{"hone":"addresses/1","rows":3}
{"pack":"packs/1/02/0200000000000000000000000000000000000000000000000000000000000000.tar"}
[0,0,1024]
{"pack":"packs/1/01/0100000000000000000000000000000000000000000000000000000000000000.tar"}
[1,512,1024]
[0,1024,1536]
`

// parseAddresses returns the number of rows that the header declares, and the addresses.
func parseAddresses(text string) (int64, []loop.Address, error) {
	rows, sequence, err := ReadAddresses(strings.NewReader(text))
	if err != nil {
		return rows, nil, err
	}
	addresses, err := collect(sequence)
	return rows, addresses, err
}

func addressesOf(entries []entry) []loop.Address {
	return lists.Map(entries, func(e entry) loop.Address { return e.address })
}

func TestTheGoldenAddressesAreReadBack(t *testing.T) {
	rows, got, err := parseAddresses(goldenAddresses)
	must(t, err)

	if want := addressesOf(threeEntries()); rows != 3 || !slices.Equal(got, want) {
		t.Errorf("got %d rows, %+v; want 3 rows, %+v", rows, got, want)
	}
}

// malformedAddresses returns texts that differ from a canonical address object, by the name of their defect.
func malformedAddresses() map[string]string {
	lines := strings.SplitAfter(goldenAddresses, "\n")
	header := lines[0]
	pack := lines[1]
	row := lines[2]
	replace := func(old, new string) string { return strings.Replace(goldenAddresses, old, new, 1) }

	return map[string]string{
		"no bytes":         "",
		"a manifest":       goldenManifest,
		"another format":   replace("addresses/1", "manifest/1"),
		"no final newline": strings.TrimSuffix(goldenAddresses, "\n"),
		"an extra row":     goldenAddresses + row,

		"a row before any pack":   header + row,
		"a trailing pack":         goldenAddresses + pack,
		"a pack twice":            header + pack + row + pack + row + row,
		"an unused pack":          replace("[1,", "[0,"),
		"an undeclared pack":      replace("[1,", "[2,"),
		"a key in another folder": replace("packs/1/02/02", "packs/1/02/03"),
		"a key outside the lake":  replace("packs/1", "../1"),
		"another extension":       replace(".tar", ".parquet"),
		"a field in upper case":   replace(`{"pack"`, `{"Pack"`),

		"two numbers":       replace("[0,0,1024]", "[0,0]"),
		"four numbers":      replace("[0,0,1024]", "[0,0,1024,1]"),
		"null":              replace("[0,0,1024]", "null"),
		"a space":           replace("[0,0,1024]", "[0, 0,1024]"),
		"a negative offset": replace(",512,", ",-512,"),
		"a huge offset":     replace(",512,", ",9223372036854775807,"),
		"a length of zero":  replace(",1024]", ",0]"),
		"a huge length":     replace(",1024]", ",99999999999]"),
	}
}

func TestAMalformedAddressObjectIsRejected(t *testing.T) {
	for defect, text := range malformedAddresses() {
		_, _, err := parseAddresses(text)

		checkRejectedOrTruncated(t, defect, err)
	}
}

// An address object that is read without an error is canonical: writing it again gives the same bytes.
func FuzzReadAddresses(f *testing.F) {
	f.Add(goldenAddresses)
	for _, text := range slices.Sorted(maps.Values(malformedAddresses())) {
		f.Add(text)
	}

	f.Fuzz(func(t *testing.T, text string) {
		rows, addresses, err := parseAddresses(text)
		if err != nil {
			return
		}

		var rewritten bytes.Buffer
		writer, err := newAddressWriter(&rewritten, rows)
		must(t, err)
		for _, address := range addresses {
			must(t, writer.write(address))
		}

		if rewritten.String() != text {
			t.Errorf("got\n%q\nwant\n%q", &rewritten, text)
		}
	})
}
