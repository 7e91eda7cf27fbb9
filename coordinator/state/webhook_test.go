package state

import (
	"bytes"
	"reflect"
	"regexp"
	"testing"
)

func TestASnapshotWithoutCredentialsKeepsTheRestOfAWebhookC38(t *testing.T) {
	s := prepared(t, 10, 1, 1)
	endpoint := Endpoint{Name: "team", URL: "https://chat.example/hidden", Secret: "whsec_hidden", Format: "slack", Owner: "vision"}
	set := func(s *State, e Endpoint) {
		mustAccept(t, s, Command{PutWebhook: &PutWebhook{Endpoint: e, Version: s.ConfigVersion()}})
	}
	set(s, endpoint)
	mustAccept(t, s, Command{Announce: &Announce{Webhook: "team", Add: []string{"paused/c"}}})

	var stored, downloaded bytes.Buffer
	snapshot := s.Snapshot()
	wantNoError(t, snapshot.WithoutCredentials().Encode(&stored))
	wantNoError(t, snapshot.Encode(&downloaded))
	wantEqual(t, "credentials in the lake", bytes.Count(stored.Bytes(), []byte("hidden")), 0)
	wantEqual(t, "credentials in the user's file", bytes.Count(downloaded.Bytes(), []byte("hidden")), 2)
	wantEqual(t, "the running state has them", s.HasCredentials(), true)

	fromLake, err := Restore(&stored)
	wantNoError(t, err)
	hook, _ := fromLake.Webhook("team")
	wantEqual(t, "the restored endpoint", hook.Endpoint, Endpoint{Name: "team", Format: "slack", Owner: "vision"})

	deleted := restored(t, fromLake)
	set(deleted, Endpoint{Name: "team"})
	wantEqual(t, "webhooks after a deletion", len(deleted.Webhooks()), 0)

	set(fromLake, endpoint)
	wantDeepEqual(t, "the webhook once it is set again", fromLake.Webhooks(), s.Webhooks())
}

// A new field whose name suggests a credential fails here, until WithoutCredentials removes it or its reason is listed.
func TestEveryCredentialOfASnapshotIsAccountedForC38(t *testing.T) {
	const removed = "WithoutCredentials removes it"
	reasons := map[string]string{
		"state.Endpoint.URL":       removed,
		"state.Endpoint.Secret":    removed,
		"state.Node.URL":           "the address that every client is told",
		"state.record.Token":       "a record with the fields below",
		"state.Token.Hash":         "the SHA-256 of 32 random bytes",
		"state.Token.ReadOnlyHash": "the SHA-256 of 32 bytes that are derived from those",
		"state.Request.TokenID":    "public, like a user name",
	}
	suspect := regexp.MustCompile(`(?i:secret|token|passw|credential|cookie|session|signature|bearer|dsn|hash$)|URL|URI|(API|Access|Private|Signing)Key`)

	found := map[string]bool{}
	seen := map[reflect.Type]bool{}
	var visit func(reflect.Type)
	visit = func(typ reflect.Type) {
		switch kind := typ.Kind(); {
		case seen[typ]:
		case kind == reflect.Pointer, kind == reflect.Slice, kind == reflect.Array, kind == reflect.Map:
			visit(typ.Elem())
		case kind == reflect.Struct:
			seen[typ] = true
			for field := range typ.Fields() {
				if suspect.MatchString(field.Name) {
					found[typ.String()+"."+field.Name] = true
				}
				visit(field.Type)
			}
		}
	}
	visit(reflect.TypeFor[record]())

	for name := range found {
		if reasons[name] == "" {
			t.Errorf("%s reaches the lake: remove it in Snapshot.WithoutCredentials, or list why it is no credential", name)
		}
	}
	for name := range reasons {
		if !found[name] {
			t.Errorf("no snapshot has %s: remove it from the list", name)
		}
	}
}
