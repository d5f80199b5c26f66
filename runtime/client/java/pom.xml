<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>

  <groupId>troupe</groupId>
  <artifactId>troupe-client</artifactId>
  <version>0.9.0</version>
  <name>Troupe client</name>
  <description>Client for the Troupe coordination service</description>
  <licenses>
    <license>
      <name>Apache-2.0</name>
    </license>
  </licenses>

  <properties>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <maven.compiler.release>17</maven.compiler.release>
    <jackson.version>2.23.1</jackson.version>
    <compiler.version>3.16.0</compiler.version>
    <jar.version>3.5.1</jar.version>
  </properties>

  <dependencies>
    <dependency>
      <groupId>com.fasterxml.jackson.core</groupId>
      <artifactId>jackson-databind</artifactId>
      <version>${jackson.version}</version>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <version>${compiler.version}</version>
      </plugin>
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
        <version>${jar.version}</version>
        <configuration>
          <archive>
            <manifestEntries>
              <Automatic-Module-Name>troupe.client</Automatic-Module-Name>
            </manifestEntries>
          </archive>
        </configuration>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <!-- Debian's /usr/share/maven-repo maps these versions to the ones that are installed. -->
    <profile>
      <id>debian</id>
      <activation>
        <property>
          <name>debian</name>
        </property>
      </activation>
      <properties>
        <jackson.version>2.x</jackson.version>
        <compiler.version>3.1</compiler.version>
        <jar.version>2.4</jar.version>
      </properties>
    </profile>
  </profiles>
</project>
