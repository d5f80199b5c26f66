<?xml version="1.0" encoding="UTF-8"?>
<!-- A user's project: it has the manual's dependency, and gets Jackson through that. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>example</groupId>
  <artifactId>driver</artifactId>
  <version>1</version>
  <properties>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <maven.compiler.release>17</maven.compiler.release>
  </properties>
  <dependencies>
    <dependency>
      <groupId>troupe</groupId>
      <artifactId>troupe-client</artifactId>
      <version>0.9.0</version>
    </dependency>
  </dependencies>
</project>
