package sqlconsole

import (
	"encoding/json"
	"testing"
)

// People read a table: its numbers have as many digits as tell them something.
func TestShortNumbers(t *testing.T) {
	for number, want := range map[string]string{
		"0.22857142857142856": "0.228571", "301.499999826774": "301.5", "12345.678": "12345.678", "0.000012345678": "0.0000123457", "1": "1", "0": "0",
		"18446744073709551615": "18446744073709551615", "3.0510418301326767e-141": "3.05104e-141", "-0.99999999": "-1", "1e+300": "1e+300",
	} {
		if got := Format(json.Number(number)); got != want {
			t.Errorf("%s is shown as %s, want %s", number, got, want)
		}
	}
}

func TestOtherValues(t *testing.T) {
	for want, value := range map[string]any{
		"NULL": nil, "true": true, "a<b": "a<b", `["<0.5",null,1]`: []any{"<0.5", nil, json.Number("1")}, `{"R&D":[]}`: map[string]any{"R&D": []any{}},
	} {
		if got := Format(value); got != want {
			t.Errorf("%#v is shown as %s, want %s", value, got, want)
		}
	}
}
