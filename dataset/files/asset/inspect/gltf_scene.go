package inspect

import (
	"cmp"
	"errors"
	"fmt"
)

// This file measures a glTF scene (see the type gltf for its terms). It walks the tree of nodes, transforms the
// vertices of each mesh to world space, and collects them in g.mesh. An error is kept in g.err, and ends the work.
//
// A nil elementFunc from g.read means that the accessor is absent, or that an extension has compressed it. lookup
// records a missing element in g.err and returns a zero value, so its callers need no check.

// The modes of primitives that have triangles. In a list, every three corners form a triangle. In a strip, each corner
// forms one with the two before it; in a fan, with the corner before it and the first corner.
const triangleList, triangleStrip, triangleFan = 4, 5, 6

// maxWork bounds the vertices that are transformed one by one. Further primitives contribute only their bounding boxes,
// until that has taken as much work again.
const maxWork = 1 << 26

// identity is the 4 × 4 matrix with ones on its diagonal.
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

// setWorldTransforms computes the world transforms of nodes and their descendants. A node that has one already was
// reached twice, which cannot happen in a tree. Nodes outside the scene keep a nil transform. depth bounds the
// recursion.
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

// addMesh adds a node's mesh, once for each instance. The instancing extension repeats a mesh with a translation,
// rotation and scale for each copy; any of those accessors gives the count. Without it there is one unchanged copy.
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
			translation := translations(i)
			rotation := rotations(i)
			scale := scales(i)
			instance := gltfNode{
				Translation: vector(translation[:]),
				Rotation:    (*[4]float64)(rotation[:]),
				Scale:       (*vector)(scale[:]),
			}
			g.addPrimitive(&p, node.world.times(instance.transform()), joints)
		}
	}
}

// joints returns, for each joint of a node's skin, the matrix that moves a vertex with that joint to world space. It
// returns nil if the node has no skin, if a joint is outside the scene, or if the work has reached its limit.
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
	// The attributes JOINTS_n and WEIGHTS_n form a set: four joints per vertex, and their weights. At most eight sets
	// are read.
	type influences struct{ joints, weights elementFunc }
	var sets []influences
	for n := 0; joints != nil && n < 8 && p.Attributes[fmt.Sprint("JOINTS_", n)] != nil; n++ {
		// A vertex without readable weights follows the first joint. That is exact in the bind pose (the undeformed
		// mesh), in which all joints have the same matrix.
		world = &joints[0]
		set := influences{
			joints:  g.read(p.Attributes[fmt.Sprint("JOINTS_", n)], 4),
			weights: g.read(p.Attributes[fmt.Sprint("WEIGHTS_", n)], 4),
		}
		if set.joints != nil && set.weights != nil {
			sets = append(sets, set)
		}
	}

	return func(i int, v vector) vector {
		// A skinned vertex is the weighted mean of its positions under each of its joints.
		sum := vector{}
		total := 0.0
		for _, set := range sets {
			jointIndices := set.joints(i)
			weights := set.weights(i)
			for k := range 4 {
				if weights[k] > 0 {
					sum = sum.plus(weights[k], lookup(g, joints, gltfUint(jointIndices[k])).apply(v))
					total += weights[k]
				}
			}
		}

		if total == 0 {
			return world.apply(v)
		}
		return vector{}.plus(1/total, sum) // sum / total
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

	triangles := 0
	switch mode {
	case triangleList:
		triangles = corners / 3
	case triangleStrip, triangleFan:
		triangles = max(corners-2, 0)
	}
	g.mesh.triangles += int64(triangles)
	pose := g.pose(p, &world, joints)

	// Each primitive costs a fixed amount of work, which bounds the number of instances. If the positions or indices
	// are compressed, or too much work has been done, include only the eight corners of the declared bounding box.
	g.work += 16
	compressed := positions == nil || (p.Indices != nil && indices == nil)
	if compressed || g.work+corners > maxWork {
		g.addDeclaredBox(accessor, pose)
		return
	}

	// Slide a window of three corners over the primitive. From the third on, each corner completes a triangle of a
	// strip or fan; in a list, every third does.
	var triangle [3]vector
	for k := 0; k < corners && g.err == nil; k++ {
		g.work++
		i := k
		if indices != nil {
			i = int(indices(k)[0])
		}
		if k <= 2 || mode != triangleFan { // a fan keeps its first corner
			triangle[0] = triangle[1]
		}

		position := positions(i)
		triangle[1] = triangle[2]
		triangle[2] = pose(i, vector(position[:]))
		g.mesh.include(triangle[2])

		completesTriangle := k >= 2 && (mode != triangleList || k%3 == 2)
		// Points and lines have no triangles. g.mesh.drawn is for the thumbnail, which a larger model does not get.
		if completesTriangle && triangles > 0 && g.mesh.triangles <= maxDrawn {
			g.mesh.drawn = append(g.mesh.drawn, triangle)
		}
	}
}

// addDeclaredBox includes the corners of the bounding box that an accessor of positions declares, in place of its
// vertices. Each corner is posed like the first vertex.
func (g *gltf) addDeclaredBox(accessor *gltfAccessor, pose func(i int, v vector) vector) {
	if len(accessor.Min) != 3 || len(accessor.Max) != 3 || g.work > 2*maxWork {
		g.err = cmp.Or(g.err, errors.New("its positions have no bounds, or it has millions of instances"))
	}

	// The three bits of corner choose the minimum or maximum on each axis.
	ends := [][]float64{accessor.Min, accessor.Max}
	for corner := 0; corner < 8 && g.err == nil; corner++ {
		stored := vector{ends[corner&1][0], ends[(corner>>1)&1][1], ends[corner>>2][2]}
		g.mesh.include(pose(0, vector{}.plus(1/accessor.unit(), stored))) // unit is the stored value that means 1
	}
}
