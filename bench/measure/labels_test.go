package measure

import "testing"

func TestMarkdownShowsWordsInsteadOfKeys(t *testing.T) {
	got := Markdown([]Measure{
		{Name: "search/many/from nothing", Value: 6, Unit: "s", Note: "one run"},
		{Name: "schedule/pairs/hone/missed-deadlines", Value: 1, Unit: "of 30"},
		{Name: "schedule/pairs/hone/made-twice", Value: 2, Unit: "share of time"},
		{Name: "schedule/pairs/fifo/missed-deadlines", Value: 9, Unit: "of 9"},
	})

	const want = `| measure | value | unit | baseline | ratio | 95 % interval |
| --- | --- | --- | --- | --- | --- |
| synthetic table, full search | 6 | s |  |  |  |

| two models per GPU | missed deadlines | speculative execution, share of time |
| --- | --- | --- |
| hone | 1 of 30 | 2 |
| fifo | 9 of 9 |  |

- synthetic table, full search: one run
`
	if got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}
