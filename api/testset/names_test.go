package testset

import (
	"strings"
	"testing"

	"hone/loop/sample"
)

func TestEverySubjectAndSetHasAValidDatasetOfItsOwn(t *testing.T) {
	if got := Images("parts-nightly", "held-out@2"); got != "parts-nightly.held-out.2.test-images" {
		t.Errorf("the name is %s", got)
	}

	long := strings.Repeat("a", 62)
	subjects := []string{"a", "a.b", "a-b", long + "1", long + "2"}
	isTaken := map[string]bool{}
	for _, subject := range subjects {
		for _, set := range []string{"b", "b@1", "b.1", "b/1", "größe", long + "@1", long + "@2"} {
			name := Images(subject, set)
			if !sample.ValidName(name) || isTaken[name] {
				t.Errorf("%s on %s has the invalid or repeated name %s", subject, set, name)
			}
			isTaken[name] = true
			for _, other := range subjects {
				if IsOf(name, other) != (other == subject) {
					t.Errorf("IsOf(%s, %s) is wrong", name, other)
				}
			}
		}
	}
}
