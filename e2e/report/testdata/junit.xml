<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="conformance" tests="7" failures="1" errors="2" skipped="1" time="185.000">
  <testsuite name="conformance" tests="7" failures="1" errors="2" skipped="1" time="185.000" timestamp="2026-11-21T12:00:00Z">
    <properties>
      <property name="verdict" value="failed"></property>
      <property name="kubernetes" value="v1.36.3"></property>
      <property name="processes" value="2"></property>
      <property name="seed" value="4711"></property>
      <property name="flaky" value="1"></property>
      <property name="interrupted" value="interrupted by a signal"></property>
      <property name="labelFilter" value="Conformance"></property>
      <property name="standIn registry.k8s.io/e2e-test-images/agnhost:2.63.0" value="Debian instead of Alpine"></property>
    </properties>
    <testcase name="[sig-apps] Job should wait [Conformance]" classname="conformance.sig-apps" time="0.000">
      <error message="planned but never ran" type="missing"></error>
    </testcase>
    <testcase name="[sig-auth] Tokens should be bound [Conformance]" classname="conformance.sig-auth" time="2.250">
      <flakyFailure message="index out of range" type="panicked" time="3.000">
        <stackTrace>index out of range</stackTrace>
        <system-out>goroutine 1&#xA;</system-out>
      </flakyFailure>
    </testcase>
    <testcase name="[sig-cli] Kubectl should print [Conformance]" classname="conformance.sig-cli" time="12.500"></testcase>
    <testcase name="[sig-network] DNS should resolve &lt;names&gt; &amp; more [Conformance]" classname="conformance.sig-network" time="28.000" file="test/e2e/network/dns.go" line="42">
      <failure message="lookup failed: expected &lt;string&gt;: a ``` to equal &lt;string&gt;: b &lt;/script&gt;&lt;script&gt;alert(1)&lt;/script&gt;" type="failed">lookup failed:&#xA;    expected &lt;string&gt;: a&#xA;```&#xA;to equal &lt;string&gt;: b &lt;/script&gt;&lt;script&gt;alert(1)&lt;/script&gt;&#xA;at test/e2e/network/dns.go:42</failure>
      <rerunFailure message="too late" type="timedout" time="28.000">
        <stackTrace>too late</stackTrace>
      </rerunFailure>
      <system-out>STEP: &lt;img src=http://example.invalid/x.png onerror=alert(2)&gt;&#xA;STEP: ask again&#xA;</system-out>
    </testcase>
    <testcase name="[sig-network] Service should balance [Conformance]" classname="conformance.sig-network" time="0.100">
      <skipped message="only for [gce aws], not skeleton"></skipped>
    </testcase>
    <testcase name="[sig-node] Pods should be gone [Conformance]" classname="conformance.sig-node" time="0.000">
      <error message="started but never finished" type="missing"></error>
    </testcase>
    <testcase name="[sig-storage] Volumes should be slow [Slow] [Conformance]" classname="conformance.sig-storage" time="95.000"></testcase>
  </testsuite>
</testsuites>
