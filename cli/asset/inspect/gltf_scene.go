package inspect

import (
	"cmp"
	"errors"
	"fmt"
)

// The modes of primitives that have triangles.
const triangleList, triangleStrip, triangleFan = 4, 5, 6

// maxWork bounds the vertices that are transformed one by one. Further primitives contribute only their bounding boxes,
// until that has taken as much work again.
const maxWork = 1 << 26

var identity = transform{0: 1, 5: 1, 10: 1, 15: 1}

// measure reports the geometry of the default scene.
func (g *gltf) measure(f *file) error {
	if int(g.Scene) >= len(g.Scenes) {
		return errors.New("it has no scene")
	}

	g.setWorldTransforms(g.Scenes[g.Scene].Nodes, &identity, 0)
	for i := range g.Nodes {
		node := &g.Nodes[i]
		if g.err == nil && node.world != nil && node.Mesh != nil {
			g.addMesh(node)
		}
	}
	return cmp.Or(g.err, g.mesh.report(f))
}

// setWorldTransforms computes the world transforms of nodes and their descendants.
func (g *gltf) setWorldTransforms(nodes []gltfUint, parent *transform, depth int) {
	for _, i := range nodes {
		if int(i) >= len(g.Nodes) || g.Nodes[i].world != nil || depth > 1000 {
			g.err = fmt.Errorf("node %d is missing, or the nodes are no tree", i)
			return
		}
		g.Nodes[i].world = new(parent.times(g.Nodes[i].transform()))
		g.setWorldTransforms(g.Nodes[i].Children, g.Nodes[i].world, depth+1)
	}
}

// readTransformData reads an optional accessor with instance transforms or inverse bind matrices. If the accessor is
// absent or compressed, every element is fallback; if it is compressed, the model's extent is unknown.
func (g *gltf) readTransformData(accessor *gltfUint, width int, fallback element) elementFunc {
	if read := g.read(accessor, width); read != nil {
		return read
	}
	g.mesh.unmeasured = g.mesh.unmeasured || accessor != nil
	return func(int) element { return fallback }
}

// addMesh adds a node's mesh, once for each instance.
func (g *gltf) addMesh(node *gltfNode) {
	instancing := node.Extensions.Instancing.Attributes
	joints := g.joints(node)
	count := 1
	if accessor := cmp.Or(instancing["TRANSLATION"], instancing["ROTATION"], instancing["SCALE"]); accessor != nil {
		count = int(lookup(g, g.Accessors, *accessor).Count)
	}

	translations := g.readTransformData(instancing["TRANSLATION"], 3, element{})
	rotations := g.readTransformData(instancing["ROTATION"], 4, element{})
	scales := g.readTransformData(instancing["SCALE"], 3, element{1, 1, 1})
	for _, p := range lookup(g, g.Meshes, *node.Mesh).Primitives {
		for i := 0; i < count && g.err == nil && p.Attributes["POSITION"] != nil; i++ {
			t := translations(i)
			r := rotations(i)
			s := scales(i)
			instance := gltfNode{Translation: vector(t[:]), Rotation: (*[4]float64)(r[:]), Scale: (*vector)(s[:])}
			g.addPrimitive(&p, node.world.times(instance.transform()), joints)
		}
	}
}

// joints returns the matrices of a node's skin, or nil if it has none whose joints are in the scene.
func (g *gltf) joints(node *gltfNode) (joints []transform) {
	if node.Skin == nil {
		return nil
	}

	skin := lookup(g, g.Skins, *node.Skin)
	inverses := g.readTransformData(skin.InverseBindMatrices, 16, identity)
	for i, joint := range skin.Joints {
		g.work++
		if lookup(g, g.Nodes, joint).world == nil || g.work > 2*maxWork {
			return nil
		}
		joints = append(joints, g.Nodes[joint].world.times(inverses(i)))
	}
	return joints
}

// pose returns a function that transforms vertex i to world space. For a skinned vertex, the joints replace the node's
// transform.
func (g *gltf) pose(p *gltfPrimitive, world *transform, joints []transform) func(i int, v vector) vector {
	var sets [][2]elementFunc // each set has four joints per vertex, and their weights
	for n := 0; joints != nil && n < 8 && p.Attributes[fmt.Sprint("JOINTS_", n)] != nil; n++ {
		world = &joints[0] // for compressed weights: in the bind pose, all joints have the same matrix
		set := [2]elementFunc{
			g.read(p.Attributes[fmt.Sprint("JOINTS_", n)], 4),
			g.read(p.Attributes[fmt.Sprint("WEIGHTS_", n)], 4),
		}
		if set[0] != nil && set[1] != nil {
			sets = append(sets, set)
		}
	}

	return func(i int, v vector) vector {
		sum := vector{}
		total := 0.0
		for _, set := range sets {
			for k, jointIndices, weights := 0, set[0](i), set[1](i); k < 4; k++ {
				if weights[k] > 0 {
					sum = sum.plus(weights[k], lookup(g, joints, gltfUint(jointIndices[k])).apply(v))
					total = total + weights[k]
				}
			}
		}

		if total == 0 {
			return world.apply(v)
		}
		return vector{}.plus(1/total, sum)
	}
}

// addPrimitive adds the vertices and triangles of a primitive, or its declared bounding box if they are compressed.
func (g *gltf) addPrimitive(p *gltfPrimitive, world transform, joints []transform) {
	// A corner is one use of a vertex: an entry of the indices, or the vertex itself if there are none.
	accessor := lookup(g, g.Accessors, *p.Attributes["POSITION"])
	positions := g.read(p.Attributes["POSITION"], 3)
	indices := g.read(p.Indices, 1)
	corners := int(lookup(g, g.Accessors, *cmp.Or(p.Indices, p.Attributes["POSITION"])).Count)
	mode := *cmp.Or(p.Mode, new(gltfUint(triangleList)))
	triangles := map[gltfUint]int{
		triangleList:  corners / 3,
		triangleStrip: max(corners-2, 0),
		triangleFan:   max(corners-2, 0),
	}[mode]
	g.mesh.triangles += int64(triangles)
	pose := g.pose(p, &world, joints)

	// Each primitive costs a fixed amount of work, which bounds the number of instances. If the positions or indices
	// are compressed, or too much work has been done, include only the eight corners of the declared bounding box.
	g.work += 16
	if positions == nil || (p.Indices != nil && indices == nil) || g.work+corners > maxWork {
		if len(accessor.Min) != 3 || len(accessor.Max) != 3 || g.work > 2*maxWork {
			g.err = cmp.Or(g.err, errors.New("its positions have no bounds, or it has millions of instances"))
		}

		for corner := 0; corner < 8 && g.err == nil; corner++ {
			ends := [][]float64{accessor.Min, accessor.Max}
			g.mesh.include(pose(0, vector{}.plus(1/accessor.unit(), vector{
				ends[corner&1][0],
				ends[corner>>1&1][1],
				ends[corner>>2][2],
			})))
		}
		return
	}

	// Slide a window of three corners over the primitive. From the third on, each corner completes a triangle of a
	// strip or fan; in a list, every third does.
	var triangle [3]vector
	for k := 0; k < corners && g.err == nil; k, g.work = k+1, g.work+1 {
		i := k
		if indices != nil {
			i = int(indices(k)[0])
		}
		if k <= 2 || mode != triangleFan { // a fan keeps its first corner
			triangle[0] = triangle[1]
		}

		position := positions(i)
		triangle[1], triangle[2] = triangle[2], pose(i, vector(position[:]))
		g.mesh.include(triangle[2])
		if k >= 2 && triangles > 0 && (mode != triangleList || k%3 == 2) && g.mesh.triangles <= maxDrawn {
			g.mesh.drawn = append(g.mesh.drawn, triangle)
		}
	}
}
