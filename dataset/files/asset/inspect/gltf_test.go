package inspect

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
)

// document returns a glTF document whose scene is node 0, with a buffer view for each array.
func document(members string, arrays ...any) string {
	var data []byte
	var views []string
	for _, array := range arrays {
		views = append(views, fmt.Sprintf(`{"byteOffset":%d,"byteLength":%d}`, len(data), len(little(array))))
		data = append(data, little(array)...)
	}
	return fmt.Sprintf(`{"asset":{"version":"2.0"},"scenes":[{"nodes":[0]}],"bufferViews":[%s],"buffers":[{"byteLength":%d,"uri":"data:;base64,%s"}],%s}`,
		strings.Join(views, ","), len(data), base64.StdEncoding.EncodeToString(data), members)
}

func TestMeasurements(t *testing.T) {
	// The square's side is 1 m.
	square := []float32{0, 0, 0, 1, 0, 0, 0, 1, 0, 1, 1, 0}
	const positions = `{"bufferView":0,"componentType":5126,"count":4,"min":[0,0,0],"max":[1,1,0]}`
	const compressed = `{"componentType":5126,"count":4,"min":[0,0,0],"max":[1,1,0]}`
	const strip = `"meshes":[{"primitives":[{"mode":5,"attributes":{"POSITION":0}}]}]`
	const skinned = `"meshes":[{"primitives":[{"mode":5,"attributes":{"POSITION":0,"JOINTS_0":1,"WEIGHTS_0":2}}]}],
"nodes":[{"children":[1,2]},{"mesh":0,"skin":0,"scale":[70,70,70]},{"scale":[2,2,2],"children":[3]},{"translation":[0,10,0]}]`
	const influences = `{"bufferView":1,"componentType":5121,"count":4},{"bufferView":2,"componentType":5121,"normalized":true,"count":4}`

	// The upper corners follow the second joint with a fifth of their weight.
	joints, weights := []uint8{0, 1, 0, 0, 0, 1, 0, 0, 0, 1, 0, 0, 0, 1, 0, 0}, []uint8{255, 0, 0, 0, 255, 0, 0, 0, 204, 51, 0, 0, 204, 51, 0, 0}
	instanced := func(attributes string) string {
		return `"nodes":[{"mesh":0,"scale":[2,2,2],"extensions":{"EXT_mesh_gpu_instancing":{"attributes":{` + attributes + `}}}}]`
	}
	for name, x := range map[string]struct{ document, want string }{
		"a fan": {document(`"nodes":[{"mesh":0}],"meshes":[{"primitives":[{"mode":6,"indices":1,"attributes":{"POSITION":0}}]}],
"accessors":[`+positions+`,{"bufferView":1,"componentType":5121,"count":5}]`, square, []uint8{0, 1, 3, 2, 1}), "map[extent:1 triangles:3] true"},
		"lines beside triangles": {document(`"nodes":[{"mesh":0,"children":[1]},{"mesh":1,"scale":[9,9,9]}],"accessors":[`+positions+`],
"meshes":[{"primitives":[{"mode":5,"attributes":{"POSITION":0}}]},{"primitives":[{"mode":1,"attributes":{"POSITION":0}}]}]`, square), "map[extent:9 triangles:2] true"},
		"integers with fractions": {document(`"scene":0.0,"nodes":[{"mesh":0e0}],"meshes":[{"primitives":[{"mode":5.0,"attributes":{"POSITION":0.0}}]}],
"accessors":[{"bufferView":0.0,"componentType":5.126e3,"count":4.0}]`, square), "map[extent:1 triangles:2] true"},
		"quantised positions": {document(`"nodes":[{"mesh":0,"scale":[3,3,3]}],`+strip+`,"accessors":[{"bufferView":0,"componentType":5122,"normalized":true,"count":3}]`,
			[]int16{-32767, 0, 0, 32767, 0, 0, 0, 9, 0}), "map[extent:6 triangles:1] true"},
		"a sparse accessor without a buffer view": {document(`"nodes":[{"mesh":0}],`+strip+`,"accessors":[{"componentType":5126,"count":3,
"sparse":{"count":2,"indices":{"bufferView":0,"componentType":5121},"values":{"bufferView":1}}}]`, []uint8{0, 2}, []float32{7, 0, 0, 5, 1, 0}), "map[extent:7 triangles:1] true"},
		"a skin with two joints":        {document(skinned+`,"skins":[{"joints":[2,3]}],"accessors":[`+positions+`,`+influences+`]`, square, joints, weights), "map[extent:6 triangles:2] true"},
		"a compressed mesh with a skin": {document(skinned+`,"skins":[{"joints":[2,3]}],"accessors":[`+compressed+`,{"count":4},{"count":4}]`, square), "map[extent:2 triangles:2] false"},
		"a compressed skin":             {document(skinned+`,"skins":[{"joints":[2,3],"inverseBindMatrices":2}],"accessors":[`+compressed+`,{"count":4},{"count":4}]`, square), "map[triangles:2] false its skin or instances are compressed"},
		// The second instance is three times as wide, and turned by half.
		"turned and scaled instances": {document(instanced(`"ROTATION":1,"SCALE":2`)+`,`+strip+`,"accessors":[`+positions+`,
{"bufferView":1,"componentType":5120,"normalized":true,"count":2},{"bufferView":2,"componentType":5126,"count":2}]`,
			square, []int8{0, 0, 0, 127, 0, 0, 127, 0}, []float32{1, 1, 1, 3, 1, 1}), "map[extent:8 triangles:4] true"},
		"a missing joint": {document(skinned+`,"skins":[{"joints":[2]}],"accessors":[`+positions+`,`+influences+`]`, square, joints, weights), "there is no"},
		"too few scales":  {document(instanced(`"TRANSLATION":0,"SCALE":1`)+`,`+strip+`,"accessors":[`+positions+`,{"bufferView":0,"componentType":5126,"count":1}]`, square), "no vertex or element 1"},
		"half a count":    {document(`"accessors":[{"count":2.5}]`, square), "2.5 is not an index or a count"},
	} {
		r, err := Open(folder("a.gltf", x.document))
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(r.Attributes, r.Thumbnail != nil, " ", r.Note)
		}
		if !strings.Contains(got, x.want) {
			t.Errorf("%s: %s, want %s", name, got, x.want)
		}
	}
}

func TestOBJWithContinuedLinesAndAnUnusedVertex(t *testing.T) {
	r, err := Open(folder("a.obj", "# from C:\\scans\\\nv 0 0 0\ng C:\\\nv 1 \\\r\n 0 0\nv 0 4 0\nv 1 1 0\nv 90 0 0\nf 1 2\\\n3 \\\n4 # a quad\n"))
	if err != nil || fmt.Sprint(r.Attributes) != "map[extent:4 triangles:2]" {
		t.Errorf("%+v, %v", r, err)
	}
}
