package campaigncmd

import (
	"strings"
	"testing"

	"hone/api"
	"hone/loop"
)

func TestForecastShowsEveryExampleOfAnUnlearnableSlice(t *testing.T) {
	slice := api.SliceForecast{Examples: []api.Failure{{Example: "first.png"}, {Example: "second.png"}}}
	slice.Outlook = loop.Unlearnable

	var out strings.Builder
	writeForecast(&out, &api.Forecast{Slices: []api.SliceForecast{slice}})
	for _, example := range slice.Examples {
		if !strings.Contains(out.String(), example.Example) {
			t.Errorf("the forecast lacks %s:\n%s", example.Example, &out)
		}
	}
}
