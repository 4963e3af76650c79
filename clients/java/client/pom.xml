<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>lockkeeper</groupId>
    <artifactId>lockkeeper-parent</artifactId>
    <version>0.6.0</version>
  </parent>
  <artifactId>lockkeeper-client</artifactId>
  <name>Lockkeeper client</name>
  <description>Locks, semaphores and elections with fencing tokens.</description>

  <properties>
    <protobuf.version>4.36.2</protobuf.version>
  </properties>

  <dependencies>
    <dependency>
      <groupId>com.google.protobuf</groupId>
      <artifactId>protobuf-javalite</artifactId>
      <version>${protobuf.version}</version>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>io.github.ascopes</groupId>
        <artifactId>protobuf-maven-plugin</artifactId>
        <version>3.10.3</version>
        <configuration>
          <protocVersion>${protobuf.version}</protocVersion>
          <liteOnly>true</liteOnly>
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
    </plugins>
  </build>
</project>
