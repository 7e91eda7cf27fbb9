package ingest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"hone/loop"
)

// answerOf returns the first row's answer as LABEL>PREDICTION CORRECT followed by the warnings, or else the errors.
func answerOf(space *loop.Space, read decodeFunc, body string) string {
	errs := &validationErrors{limit: 20}
	b := newBuilder(space, nil, errs, 100)
	err := read(strings.NewReader(body), b)
	b.completeAnswers()
	if err != nil || len(errs.list) > 0 {
		return fmt.Sprint(err, errs.list)
	}

	first := b.outcomes[0]
	return fmt.Sprintf("[%s>%s %v] %s", first.Label, first.Prediction, first.Correct, b.warnings())
}

func TestAnswersDetermineCorrect(t *testing.T) {
	labelFactor := testSpace()
	labelFactor.Factors[0].Name = "label"

	for space, cases := range map[*loop.Space]map[string]string{
		testSpace(): {
			`"label":"cat","prediction":"dog"`:                "[cat>dog false]",
			`"label":"cat","prediction":"dog","correct":true`: "[cat>dog true]",
			`"label":3,"prediction":3.0`:                      "[3>3 true]",
			`"label":0,"prediction":-0.0`:                     "[0>0 true]",
			`"label":"007","prediction":7`:                    "[007>7 false]",
			`"label":1,"prediction":true`:                     "[1>1 true]",
			`"label":"cat"`:                                   "missing (true or false)",
			`"prediction":"cat"`:                              "or else a class as label",
			`"label":1,"prediction":[0.1,0.9]`:                "is not one class",
			`"object":"true:a:b:0","correct":true`:            "[a:b>a:b true]",
			`"object":"true:nut:1","correct":false`:           "[nut> false]",
			`"object":"false:nut:0","correct":false`:          "[>nut false]",
			`"object":"box:nut:0","correct":true`:             "[> true]",
		},
		labelFactor: {
			`"label":"low","prediction":"low"`:                        "[>low true]",
			`"scenario":{"label":"low"},"prediction":"high"`:          "[>high false]",
			`"scenario":{"label":"low"},"label":"low","correct":true`: "[> true]",
			`"scenario":{"label":"low"},"label":"high"`:               "different labels",
			`"prediction":"low"`:                                      "or else a class as label",
		},
	} {
		for fields, want := range cases {
			if got := answerOf(space, decodeNDJSON, `{"example":"a",`+fields+"}"); !strings.Contains(got, want) {
				t.Errorf("%s: got %s, want %s", fields, got, want)
			}
		}
	}
}

func TestAnswersInTables(t *testing.T) {
	const header = "example,label,prediction\n"
	fields := []arrow.Field{
		common[0], field("label", arrow.PrimitiveTypes.Int64), field("prediction", arrow.PrimitiveTypes.Float32),
	}
	batch := stream(t, fields, []string{`[{"example":"a","label":2,"prediction":2}]`})

	for want, got := range map[string]string{
		"[2>2 true]":           answerOf(testSpace(), decodeArrow, string(batch)),
		"[3>3 true]":           answerOf(testSpace(), decodeCSV, header+"a,3,3.0\n"),
		"no prediction equals": answerOf(testSpace(), decodeCSV, header+strings.Repeat("a,cat,0\n", minDisjointRows)),
	} {
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestRowsWithoutALabelYetAreExplainedOnce(t *testing.T) {
	rows := func(label, prediction string) string {
		return `{"example":"a","label":"cat","prediction":"cat"}` + "\n" +
			strings.Repeat(`{"example":"b","label":`+label+`,"prediction":`+prediction+"}\n", 2)
	}
	for body, want := range map[string]string{
		rows(`null`, `"cat"`):      "row 2, column label missing in 2 of 3 rows",
		rows(`"Pending"`, `"cat"`): `2 of 3 rows count as wrong, and have a label such as "Pending"`,
	} {
		got := answerOf(testSpace(), decodeNDJSON, body)
		if !strings.Contains(got, want) || strings.Count(got, "--skip-unlabelled") != 1 {
			t.Errorf("got %s, want %s", got, want)
		}
	}

	if got := answerOf(testSpace(), decodeNDJSON, rows(`"pending"`, `"pending"`)); got != "[cat>cat true] " {
		t.Errorf("a predicted class gets %s", got)
	}
}
