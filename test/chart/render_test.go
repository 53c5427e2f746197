//go:build ci || full

// Package chart tests the Helm chart, and the manifest that is generated from it.
package chart

import (
	"errors"
	"io"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"nactor/test/harness/proctest"
)

const chartDir = "../../deploy/helm/nactor"

// template returns the output of helm template, with each value passed to --set.
func template(t *testing.T, release string, values ...string) (string, error) {
	t.Helper()
	helm, err := exec.LookPath("helm")
	proctest.Require(t, err)
	cmd := exec.Command(helm, "template", release, chartDir, "--namespace=shop")
	for _, value := range values {
		cmd.Args = append(cmd.Args, "--set", value)
	}
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", errors.Join(err, errors.New(stderr.String()))
	}
	return string(out), nil
}

// objects are Kubernetes objects by kind and name, such as "Service nactor".
type objects map[string]any

func render(t *testing.T, release string, values ...string) objects {
	t.Helper()
	text, err := template(t, release, values...)
	if err != nil {
		t.Fatal(err)
	}
	return parse(t, text)
}

func parse(t *testing.T, text string) objects {
	t.Helper()
	all := objects{}
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		var object any
		if err := decoder.Decode(&object); errors.Is(err, io.EOF) {
			return all
		} else if err != nil {
			t.Fatal(err)
		}
		all[field(object, "kind").(string)+" "+field(object, "metadata.name").(string)] = object
	}
}

// field follows a dotted path of keys and indexes. It returns nil if there is no such field.
func field(value any, path string) any {
	for step := range strings.SplitSeq(path, ".") {
		list, _ := value.([]any)
		if i, err := strconv.Atoi(step); err == nil && i < len(list) {
			value = list[i]
			continue
		}
		object, _ := value.(map[string]any)
		value = object[step]
	}
	return value
}

const (
	pod       = "spec.template.spec."
	container = pod + "containers.0."
)

// environ returns the variables of a StatefulSet's container. secrets has the values of the
// Secrets, by "name/key".
func environ(t *testing.T, statefulSet any, secrets map[string]string) (variables []string) {
	t.Helper()
	for _, variable := range field(statefulSet, container+"env").([]any) {
		value, ok := field(variable, "value").(string)
		if ref := field(variable, "valueFrom.secretKeyRef"); ref != nil {
			value, ok = secrets[field(ref, "name").(string)+"/"+field(ref, "key").(string)]
		} else if field(variable, "valueFrom") != nil {
			continue // the pod's name and the ConfigMap; test/deploy runs them
		}
		if !ok {
			t.Fatalf("%v has no value", variable)
		}
		variables = append(variables, field(variable, "name").(string)+"="+value)
	}
	return variables
}
