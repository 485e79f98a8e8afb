package build

import (
	"os"
	"testing"
)

// If a module lacks its OpenAPI schema, the build runs the module's own generator on the marked
// types and compiles the result into the module.
func TestSchemaOfAnAPI(t *testing.T) {
	m := newMachine(t)
	m.write("marked/doc.go", "// "+schemaMark+"\npackage marked\n")
	m.write("plain/doc.go", "package plain\n")
	spec := m.spec()
	spec.Kubernetes = "v1.23.17"
	m.build(spec, t.TempDir())
	got, err := os.ReadFile(m.path("overlaid/pkg/generated/openapi/schema.go"))
	if err != nil || string(got) != "schema of k8s.io/marked\n" {
		t.Errorf("the schema is %q, %v", got, err)
	}
	if m.calls("go", "mod edit -replace=k8s.io/kubernetes=") != 1 {
		t.Error("go was not told of the module that has it")
	}
}
