package htmltable

import (
	"html/template"
	"strings"
	"testing"
)

// Each function writes what html/template writes for the same markup, so users' text stays text.
func TestFunctionsMatchHandwrittenMarkup(t *testing.T) {
	equivalents := map[string]string{
		`{{rowHeader .}}`:     `<th scope="row">{{.}}</th>`,
		`{{cells "" .}}`:      `<td>{{.}}</td>`,
		`{{cells "n" . "b"}}`: `<td class="n">{{.}}</td><td class="n">b</td>`,
		`{{headers "n" .}}`:   `<th scope="col" class="n">{{.}}</th>`,
		`{{thead "<a>" (headers "n" .)}}`: `<thead><tr><th scope="col">&lt;a&gt;</th>` +
			`<th scope="col" class="n">{{.}}</th></tr></thead>`,
	}
	values := []any{"", "plain", `<script>"a" & 'b'</script>`, "\x00", 7, 0.25, new(3), template.HTML("<b>bold</b>")}

	for short, handwritten := range equivalents {
		for _, value := range values {
			got := render(t, short, value)
			want := render(t, handwritten, value)
			if got != want {
				t.Errorf("%s with %#v writes %s, want %s", short, value, got, want)
			}
		}
	}
}

func render(t *testing.T, text string, value any) string {
	t.Helper()
	var out strings.Builder
	if err := template.Must(template.New("").Funcs(Functions).Parse(text)).Execute(&out, value); err != nil {
		t.Fatal(err)
	}
	return out.String()
}
