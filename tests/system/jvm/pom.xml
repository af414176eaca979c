<?xml version="1.0" encoding="UTF-8"?>
<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Mesos' Java library as frameworks of several years have it, each with the protobuf that it was made for. `make` has
     Maven copy them into jars/. ZooKeeper is for the storms (zookeeper.py). -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>meseta</groupId>
  <artifactId>jars-of-the-tests</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-enforcer-plugin</artifactId>
        <version>3.7.0</version>
        <configuration>
          <rules>
            <requireJavaVersion><version>25</version></requireJavaVersion>
            <requireMavenVersion><version>3.10</version></requireMavenVersion>
          </rules>
        </configuration>
        <executions><execution><goals><goal>enforce</goal></goals></execution></executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-dependency-plugin</artifactId>
        <version>3.11.0</version>
        <configuration>
          <outputDirectory>${project.basedir}/jars</outputDirectory>
          <artifactItems>
            <artifactItem><groupId>org.apache.mesos</groupId><artifactId>mesos</artifactId><version>0.28.2</version></artifactItem>
            <artifactItem><groupId>org.apache.mesos</groupId><artifactId>mesos</artifactId><version>1.4.3</version></artifactItem>
            <artifactItem><groupId>org.apache.mesos</groupId><artifactId>mesos</artifactId><version>1.8.0</version></artifactItem>
            <artifactItem><groupId>org.apache.mesos</groupId><artifactId>mesos</artifactId><version>1.11.0</version></artifactItem>
            <artifactItem><groupId>com.google.protobuf</groupId><artifactId>protobuf-java</artifactId><version>2.5.0</version></artifactItem>
            <artifactItem><groupId>com.google.protobuf</groupId><artifactId>protobuf-java</artifactId><version>3.3.0</version></artifactItem>
            <artifactItem><groupId>com.google.protobuf</groupId><artifactId>protobuf-java</artifactId><version>3.5.0</version></artifactItem>
            <artifactItem><groupId>org.apache.zookeeper</groupId><artifactId>zookeeper</artifactId><version>3.9.6</version></artifactItem>
            <artifactItem><groupId>org.apache.zookeeper</groupId><artifactId>zookeeper-jute</artifactId><version>3.9.6</version></artifactItem>
          </artifactItems>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
