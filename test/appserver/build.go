//go:build check || soak

package appserver

import (
	"archive/zip"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/javatest"
)

// CompileJava compiles sources against jars into the directory classes.
func CompileJava(t *testing.T, jars, classes string, sources ...string) {
	t.Helper()
	if out, err := exec.Command("javac", append([]string{"-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC", "-cp", jars, "-d", classes}, sources...)...).CombinedOutput(); err != nil {
		t.Fatalf("javac: %v\n%s", err, out)
	}
}

// sourceDir holds the Maven projects of the servers.
var sourceDir = filepath.Join(e2ekit.Root, "test/appserver/testdata")

// ShopSource is the servlet of the shop application for WildFly.
var ShopSource = filepath.Join(sourceDir, "wildfly", "Shop.java")

// UnpackProduct runs a Maven project whose directory is named after a product, and returns a copy of
// the directory that it has unpacked.
func UnpackProduct(t *testing.T, project string) string {
	t.Helper()
	homes, err := filepath.Glob(filepath.Join(javatest.Maven(t, project), filepath.Base(project)+"-*"))
	if err != nil || len(homes) != 1 {
		t.Fatalf("unpacked: %v, %v", homes, err)
	}
	home := filepath.Join(t.TempDir(), filepath.Base(homes[0]))
	Must(t, os.CopyFS(home, os.DirFS(homes[0])))
	return home
}

// BuildWar compiles sources into dir and deploys the contents of dir as a WAR file.
func BuildWar(t *testing.T, home, name, dir string, sources ...string) {
	t.Helper()
	CompileJava(t, filepath.Join(home, "modules/system/layers/base/jakarta/servlet/api/main/*"), filepath.Join(dir, "WEB-INF/classes"), sources...)
	WriteWar(t, filepath.Join(home, "standalone/deployments", name+".war"), dir)
}

// WriteWar writes the contents of dir to a WAR file.
func WriteWar(t *testing.T, file, dir string) {
	t.Helper()
	f, err := os.Create(file)
	if err != nil {
		t.Fatal(err)
	}
	z := zip.NewWriter(f)
	err = errors.Join(z.AddFS(os.DirFS(dir)), z.Close(), f.Close())
	if err != nil {
		t.Fatal(err)
	}
}
