package route

import (
	"context"
	"log/slog"
	"reflect"

	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/loop/space"
)

// setAuthor overwrites the authors that a request states with the name of its token (C33): the field Author of the
// input, of its Body, of what they embed, and of pins and bans. An Author elsewhere describes data, not the change.
func setAuthor(input reflect.Value, name string) {
	if input.Kind() == reflect.Pointer && input.Type().Elem().Kind() == reflect.Struct {
		if input.IsNil() { // an optional body
			if _, ok := input.Type().Elem().FieldByName("Author"); !ok {
				return
			}
			input.Set(reflect.New(input.Type().Elem()))
		}
		input = input.Elem()
	}

	if input.Kind() != reflect.Struct {
		return
	}

	for field, value := range input.Fields() {
		switch {
		case field.Name == "Author" && value.Kind() == reflect.String:
			value.SetString(name)
		case field.Name == "Body" || field.Anonymous:
			setAuthor(value, name)
		case field.Type == reflect.TypeFor[[]space.Override]():
			for i := range value.Len() {
				setAuthor(value.Index(i), name)
			}
		}
	}
}

// RecordAudit adds a request to the audit log, for a change that is not a command of its own. A failure is only logged,
// because the change happens regardless.
func RecordAudit(ctx context.Context, node *replica.Node, log *slog.Logger) {
	if !replica.ShouldAudit(ctx) {
		return
	}
	if _, err := node.Propose(ctx, state.Command{Note: &state.Note{}}); err != nil {
		log.WarnContext(ctx, "a change is missing from the audit log", "author", Caller(ctx).Name, "error", err)
	}
}
