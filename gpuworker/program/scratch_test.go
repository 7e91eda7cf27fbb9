package program

import "testing"

func TestInlineMembersNeedNoFile(t *testing.T) {
	files, err := newCollector(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer files.close()

	const hi = "data:;base64,aGk="
	members, err := files.members(map[string]string{"a.txt": hi, "b.txt": hi}, nil)
	if err != nil || len(members) != 2 || string(members[1].Bytes) != "hi" {
		t.Errorf("two equal members are read as %v, %v", members, err)
	}

	for name, path := range map[string]string{"a.txt": "data:;base64,hi!", "../a": hi} {
		if _, err := files.members(map[string]string{name: path}, nil); err == nil {
			t.Errorf("the member %s with %s is accepted", name, path)
		}
	}
}
