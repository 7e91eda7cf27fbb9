package importing

import (
	"fmt"
	"iter"

	"hone/api"
	"hone/loop"
)

// Example is an example as an import would store it.
type Example struct {
	Name     string
	Scenario loop.Scenario
	Members  []loop.Member
}

// Count returns the number of examples, without reading their members.
func (s *Source) Count() (n int64, err error) {
	for _, err := range s.examples {
		if err != nil {
			return 0, err
		}
		n++
	}
	return n, nil
}

// Examples reads the examples whose name keep accepts, without uploading them. It ends at the first error.
func (s *Source) Examples(space *loop.Space, keep func(name string) bool) iter.Seq2[Example, error] {
	return func(yield func(Example, error) bool) {
		for example, err := range s.examples {
			if err != nil {
				yield(Example{}, err)
				return
			}
			if !keep(example.id) {
				continue
			}

			values, _ := example.scenario(space)
			scenario, fieldErrs := api.ReadScenario(space, values)
			members, err := s.members(example)
			if err == nil && len(fieldErrs) > 0 {
				err = fieldErrs[0]
			}
			if err != nil {
				yield(Example{}, fmt.Errorf("%s: %w", example.location, err))
				return
			}
			if !yield(Example{Name: example.id, Scenario: scenario, Members: members}, nil) {
				return
			}
		}
	}
}

// Prepared is an example whose members the caller reads.
type Prepared struct {
	Name string
	// Levels has the known levels, by factor.
	Levels map[string]any
	Load   func() ([]loop.Member, error)
}

// SourceOf returns a source of prepared examples. name is for errors.
func SourceOf(name string, examples []Prepared) *Source {
	return &Source{name: name, examples: func(yield func(*labelledExample, error) bool) {
		for _, e := range examples {
			if !yield(&labelledExample{id: e.Name, location: e.Name, values: e.Levels, load: e.Load}, nil) {
				return
			}
		}
	}}
}
