package labelstudio

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hone/api"
)

// The tests with a server are in tests/integration.

func TestAnyPageOfAProjectIsItsAddress(t *testing.T) {
	for text, want := range map[string]string{
		"http://host:8080/projects/7":                     "http://host:8080/projects/7",
		"http://host/projects/7/":                         "http://host/projects/7",
		"https://host/a%20b/projects/7/data?tab=2&task=9": "https://host/a%20b/projects/7",
		"http://host/projects/7/settings/labeling#top":    "http://host/projects/7",
		"host:8080/projects/7":                            "no HTTP address",
		"http://host/projects/":                           "names no project",
		"http://host/projects/7x":                         "names no project",
		"http://ann:secret@host/projects/7":               "remove the user",
	} {
		address, err := ParseAddress(text)
		isRight := address.String() == want || (err != nil && strings.Contains(err.Error(), want))
		if !isRight || strings.Contains(fmt.Sprint(err), "secret") {
			t.Errorf("%s: got %s, %v; want %s", text, address, err, want)
		}
	}
}

// hanging never answers.
type hanging struct{}

func (hanging) RoundTrip(r *http.Request) (*http.Response, error) {
	<-r.Context().Done()
	return nil, io.ErrUnexpectedEOF
}

func TestALabelStudioThatHangsCostsAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		connection := Connection{Address: Address{Root: "http://localhost", Project: 1}, Token: "secret", Transport: hanging{}}
		start := time.Now()

		_, err := connection.Sync(t.Context(), &Index{})

		if elapsed := time.Since(start); elapsed != time.Minute || !strings.Contains(fmt.Sprint(err), "does not answer") {
			t.Errorf("after %v: %v", elapsed, err)
		}
	})
}

func FuzzAConfigurationGainsItsMissingClasses(f *testing.F) {
	question := &api.LabelQuestion{Classes: []string{"a", `$b & "c"`}}
	f.Add(NewConfig(&api.LabelQuestion{Classes: []string{"a"}}, Choices))
	f.Add(`<View><Choices name="c" toname="i"><View><Choice value="a"/></View></Choices><Image name="i" value="$u"/></View>`)
	f.Add(`<View><Image name="i" value="$u"/><Choices name="c" toName="i"/></View>`)

	f.Fuzz(func(t *testing.T, config string) {
		before, err := findForm(config, question)
		if err != nil {
			return
		}
		extended := before.withLines(config, before.missingLines(question))
		after, err := findForm(extended, question)
		if err != nil || after.missingLines(question) != "" {
			t.Errorf("%s: %v", extended, err)
		}
	})
}
