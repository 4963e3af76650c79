<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>lockkeeper</groupId>
    <artifactId>lockkeeper-parent</artifactId>
    <version>0.12.0</version>
  </parent>
  <artifactId>lockkeeper-client</artifactId>
  <name>Lockkeeper client</name>
  <description>Locks, semaphores and elections with fencing tokens.</description>

  <properties>
    <protobuf.version>4.37.1</protobuf.version>
  </properties>

  <dependencies>
    <!-- The lite runtime needs sun.misc.Unsafe, which Java is removing. -->
    <dependency>
      <groupId>com.google.protobuf</groupId>
      <artifactId>protobuf-java</artifactId>
      <version>${protobuf.version}</version>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>io.github.ascopes</groupId>
        <artifactId>protobuf-maven-plugin</artifactId>
        <version>5.1.14</version>
        <configuration>
          <protoc>${protobuf.version}</protoc>
          <sourceDirectories>
            <directory>${project.basedir}/../../../src/protocol</directory>
          </sourceDirectories>
        </configuration>
        <executions>
          <execution>
            <goals>
              <goal>generate</goal>
            </goals>
          </execution>
        </executions>
      </plugin>
      <!-- Of the generated classes, javac then compiles only those that the client uses. -->
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <configuration>
          <excludes>
            <exclude>lockkeeper/v1/**</exclude>
          </excludes>
          <implicit>class</implicit>
        </configuration>
      </plugin>
      <!-- A program may have its own protobuf, and its own copy of the contract. -->
      <plugin>
        <artifactId>maven-shade-plugin</artifactId>
        <version>3.6.2</version>
        <configuration>
          <relocations>
            <relocation>
              <pattern>com.google.protobuf</pattern>
              <shadedPattern>lockkeeper.internal.protobuf</shadedPattern>
            </relocation>
            <relocation>
              <pattern>lockkeeper.v1</pattern>
              <shadedPattern>lockkeeper.internal.wire</shadedPattern>
            </relocation>
            <!-- The jar of protobuf has its licence only at the top of such files. -->
            <relocation>
              <pattern>google/protobuf/empty.proto</pattern>
              <shadedPattern>META-INF/LICENSE-protobuf</shadedPattern>
              <rawString>true</rawString>
            </relocation>
          </relocations>
          <filters>
            <filter>
              <artifact>com.google.protobuf:*</artifact>
              <includes>
                <include>com/**</include>
                <include>google/protobuf/empty.proto</include>
              </includes>
            </filter>
          </filters>
        </configuration>
        <executions>
          <execution>
            <goals>
              <goal>shade</goal>
            </goals>
          </execution>
        </executions>
      </plugin>
      <!-- The descriptor describes the shaded jar, so javac cannot check it. The export of lockkeeper.internal
           has no qualifier, because the jar for Spring may be on the class path. -->
      <plugin>
        <groupId>org.moditect</groupId>
        <artifactId>moditect-maven-plugin</artifactId>
        <version>1.3.0.Final</version>
        <configuration>
          <overwriteExistingFiles>true</overwriteExistingFiles>
          <jvmVersion>base</jvmVersion>
          <module>
            <moduleInfoSource>
              module lockkeeper.client {
                requires transitive java.sql;
                requires java.logging;
                exports lockkeeper;
                exports lockkeeper.jdbc;
                exports lockkeeper.testing;
                exports lockkeeper.internal;
                uses lockkeeper.internal.HoldObserver;
              }
            </moduleInfoSource>
          </module>
        </configuration>
        <executions>
          <execution>
            <phase>package</phase>
            <goals>
              <goal>add-module-info</goal>
            </goals>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
