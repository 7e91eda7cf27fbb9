package httpapi_test

import (
	"cmp"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/api"
	"hone/server/httpapi/route"
)

func TestAPageIsAPartOfTheSortedList(t *testing.T) {
	orders := route.SortKeys[int]{"name": cmp.Compare[int], "digit": route.By(func(n int) int { return n % 10 })}
	rapid.Check(t, func(t *rapid.T) {
		all := rapid.SliceOfNDistinct(rapid.IntRange(0, 999), 0, 80, rapid.ID).Draw(t, "entries")
		q := api.ListQuery{Sort: "-digit", Offset: rapid.IntRange(0, 20).Draw(t, "offset"), Limit: rapid.IntRange(0, 10).Draw(t, "limit")}
		page, err := route.NewPage(q, "name", orders)
		if err != nil {
			t.Fatal(err)
		}

		for _, n := range all {
			page.Add(n)
		}

		want := slices.SortedFunc(slices.Values(all), func(a, b int) int { return cmp.Or(b%10-a%10, a-b) })
		if want = want[min(q.Offset, len(want)):]; q.Limit > 0 {
			want = want[:min(q.Limit, len(want))]
		}
		if got := page.Entries(); !slices.Equal(got, want) || page.Total != len(all) {
			t.Fatalf("got %v of %d, want %v of %d", got, page.Total, want, len(all))
		}
	})
}
